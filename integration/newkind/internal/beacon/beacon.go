package beacon

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/host/workers"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/webprobe"
	"github.com/gatesync/gatesync/manifest"
)

// Gateway is Beacon as a kind.Reloading.
type Gateway struct{}

var _ kind.Reloading = Gateway{}

// Name returns "beacon".
func (Gateway) Name() string { return "beacon" }

// Traits implements kind.Gateway.
func (Gateway) Traits() kind.Traits {
	return kind.Traits{Title: "Beacon", NeedsDir: true, Preset: &manifest.KindPreset{Ignores: []string{"*.lamp"}}, DeleteCount: 3}
}

// InstallDirs returns the directory above the tree.
func (Gateway) InstallDirs(tree string) []string { return []string{filepath.Dir(tree)} }

// Find plans for the Beacon in dir. The hooks name no pid file, so only ReadCommand and IsMaster can lead to the master.
func (g Gateway) Find(_ context.Context, _ system.Machine, dir string, o kind.Options) (kind.Plan, error) {
	program, pidFile := filepath.Join(dir, "bin", "beacon"), filepath.Join(dir, "beacon.pid")
	if _, err := os.Stat(program); err != nil {
		return kind.Plan{}, err
	}

	hooks := config.Hooks{
		Check:  kind.Command(program, "--verify", config.CopyDir+"/beacon.conf"),
		Apply:  kind.Command(program, "--reload", pidFile),
		Health: o.SitesHook(pidFile),
	}
	tree := config.Tree{Name: g.Name(), Path: filepath.Join(dir, "conf"), Preset: g.Name(), Hooks: hooks}
	return kind.Plan{Kind: g.Name(), Dir: dir, Trees: []config.Tree{tree}}, nil
}

// ReadConf finds one route for each site.
func (Gateway) ReadConf(c *kind.Conf, tree string, _ []string) {
	address, err := os.ReadFile(filepath.Join(filepath.Dir(tree), "address"))
	if err != nil {
		c.Complete = false
		return
	}

	c.Habits = webprobe.Habits{ReadsOnlyAtReload: true}
	for line := range strings.Lines(strings.Join(c.Read(filepath.Join(tree, "beacon.conf")), "")) {
		if words := strings.Fields(line); len(words) > 1 && words[0] == "site" {
			route := webprobe.Route{Site: webprobe.Site{Server: words[1], Host: words[1], URL: "http://" + string(address) + "/"}}
			route.Rule = uint64(kind.Digest(0).With(words...))
			c.Routes = append(c.Routes, route)
		}
	}
}

// IsProgram implements kind.Reloading.
func (g Gateway) IsProgram(name string) bool { return name == g.Name() }

// OriginalStart changes nothing.
func (Gateway) OriginalStart(s system.Start) system.Start { return s }

// CheckArgs changes nothing.
func (Gateway) CheckArgs(c kind.CheckRun, _ system.Start) []string { return c.Args }

// NameMainFile changes nothing.
func (Gateway) NameMainFile(c kind.CheckRun) []string { return c.Args }

// DefaultSites returns none.
func (Gateway) DefaultSites(map[manifest.Path]manifest.Entry, func(manifest.Path) bool) []manifest.Path {
	return nil
}

// RestartAdvice implements kind.Reloading.
func (Gateway) RestartAdvice() string { return "restart Beacon if the change has a new lens" }

// MayLoadCode reports false.
func (Gateway) MayLoadCode([]string) bool { return false }

// fault matches an error of the test, which begins with the process id.
var fault = regexp.MustCompile(`^<\d+> FAULT `)

// ReadLine implements kind.Reloading.
func (Gateway) ReadLine(line string) (string, kind.Line) {
	if fault.MatchString(line) {
		return fault.ReplaceAllString(line, "beacon: "), kind.ErrorLine
	}
	return line, kind.OtherLine
}

// Reloads implements workers.Kind.
func (Gateway) Reloads() workers.Reloads { return workers.Reloads{Signal: syscall.SIGUSR1} }

// ReadCommand recognizes `beacon --reload FILE`.
func (g Gateway) ReadCommand(args []string) (workers.Command, bool) {
	file := workers.Option(args, "--reload")
	return workers.Command{PIDFile: file}, file != "" && g.IsProgram(filepath.Base(args[0]))
}

func (g Gateway) hasOption(p workers.Process, option string) bool {
	return g.IsProgram(p.Name()) && slices.Contains(strings.Fields(p.CommandLine()), option)
}

// IsMaster implements workers.Kind.
func (g Gateway) IsMaster(p workers.Process) bool { return g.hasOption(p, "--config") }

// IsMain is IsMaster.
func (g Gateway) IsMain(p workers.Process) bool { return g.IsMaster(p) }

// IsWorker reports false for the janitor, which outlasts each reload.
func (g Gateway) IsWorker(child workers.Process) bool { return g.hasOption(child, "--worker") }

// IsReady implements workers.Kind.
func (Gateway) IsReady(master workers.Process) bool { return master.Handles(syscall.SIGUSR1) }

// MainFile implements workers.Kind.
func (Gateway) MainFile(test []string) string { return workers.Option(test, "--verify") }

// Runs implements workers.Kind.
func (Gateway) Runs(started []string, mainFile, _ string) bool {
	return workers.Option(started, "--config") == mainFile
}
