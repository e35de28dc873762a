package haproxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/host/workers"
	"github.com/gatesync/gatesync/internal/kinds/kind"
)

// Gateway is HAProxy as a kind.Reloading.
type Gateway struct{}

var _ kind.Reloading = Gateway{}

// Name returns "haproxy".
func (Gateway) Name() string { return "haproxy" }

// Traits implements kind.Gateway.
func (Gateway) Traits() kind.Traits {
	return kind.Traits{Title: "HAProxy", DeleteCount: kind.SmallTreeDeletes, Unit: "haproxy", Refreshed: []string{"*.ocsp"}}
}

// InstallDirs returns the tree, the directory above it, and the usual place.
func (Gateway) InstallDirs(tree string) []string { return []string{tree, filepath.Dir(tree), ""} }

// facts describe an installed HAProxy.
type facts struct {
	program, version string
	dir              string
	args             []string // with which it is started, without the program
	conf             parsedConf
	unit             system.Unit
	running          bool
}

// mainFile returns the first file that HAProxy reads. An option -f may name a directory.
func mainFile(args []string) string {
	path := cmp.Or(system.OptionValues(args, "-f")...)
	return append(system.Glob(filepath.Join(path, "*.cfg")), path)[0]
}

// Find plans for the HAProxy whose configuration is in dir, or for the usual one.
func (g Gateway) Find(ctx context.Context, m system.Machine, dir string, o kind.Options) (kind.Plan, error) {
	f := facts{unit: m.Unit(ctx, "haproxy")}
	if f.program = m.FindProgram("haproxy", filepath.Join(dir, "sbin")); f.program == "" {
		return kind.Plan{}, errors.New("HAProxy is not installed: install it, or add its directory to PATH")
	}
	shown, err := system.Run(ctx, nil, f.program, "-v")
	if err != nil {
		return kind.Plan{}, err
	}
	f.version = system.Submatch(`version (\S+)`, shown)
	dirs := []string{dir}
	if dir == "" {
		dirs = []string{"/etc/haproxy", "/usr/local/etc/haproxy"}
	}
	within := func(dirs []string, args []string) bool {
		return filepath.IsAbs(mainFile(args)) && system.Exists(mainFile(args)) && slices.ContainsFunc(dirs, func(dir string) bool {
			return system.IsBelow(system.Resolved(dir), system.Resolved(mainFile(args)))
		})
	}
	starts := slices.DeleteFunc(m.Processes(), func(args []string) bool { return filepath.Base(args[0]) != "haproxy" })
	byHand := !f.unit.Active && slices.ContainsFunc(starts, func(args []string) bool { return within(dirs, args) })
	if !byHand && within([]string{cmp.Or(dir, "/")}, f.unit.Args) {
		starts, dirs = [][]string{f.unit.Args}, []string{"/"}
	} else {
		f.unit = system.Unit{} // it does not run this HAProxy
	}
	for _, dir := range dirs {
		starts = append(starts, []string{f.program, "-W", "-f", filepath.Join(dir, "haproxy.cfg")})
	}
	i := slices.IndexFunc(starts, func(args []string) bool { return within(dirs, args) })
	if i < 0 {
		return kind.Plan{}, fmt.Errorf("%s has no haproxy.cfg: name its directory, like --gateway haproxy=/etc/haproxy", dirs[0])
	}
	f.args, f.dir = starts[i][1:], cmp.Or(dir, filepath.Dir(mainFile(starts[i])))
	conf := kind.Conf{Bases: []string{f.dir}}
	f.conf = readFiles(&conf, f.dir, system.OptionValues(f.args, "-f"))
	master := workers.Master{Kinds: workers.Kinds{g}, Proc: m.Proc, PIDFile: f.pidFile(), Dir: f.dir, Test: f.args}
	f.running = system.ProbePID(f.pidFile()) == nil || master.Runs()
	p := plan(f, o)
	p.Certificates = conf.Certificates
	p.Unit = f.unit
	return p, nil
}

// usualPIDFile is the pid file of Debian's and Red Hat's packages.
const usualPIDFile = "/run/haproxy.pid"

// namedPIDFile returns the pid file that HAProxy is told to write, or "".
func (f facts) namedPIDFile() string {
	return cmp.Or(append(system.OptionValues(f.args, "-p"), f.conf.pidFile)...)
}

func (f facts) pidFile() string {
	return system.Absolute(f.dir, cmp.Or(f.namedPIDFile(), usualPIDFile))
}

// ownFiles returns the files that describe the HAProxy of this machine alone.
func (f facts) ownFiles() []string {
	files := []string{f.pidFile()}
	base := system.Absolute(f.dir, f.conf.stateBase)
	for _, file := range slices.Concat(f.conf.stateFiles, f.conf.backendStateFiles()) {
		path := system.Absolute(base, file)
		if info, err := os.Stat(path); err != nil || !info.IsDir() { // a folder of the tree may have the name of a backend
			files = append(files, path)
		}
	}
	if f.conf.statsFile != "" {
		files = append(files, system.Absolute(f.dir, f.conf.statsFile))
	}
	return files
}

func plan(f facts, o kind.Options) kind.Plan {
	p := kind.Plan{Kind: "haproxy", Version: f.version, Dir: f.dir}
	check, restart := []string{f.program, "-c"}, []string{f.program, "-D", "-p", f.pidFile()}
	masterOption := slices.Contains(f.args, "-W") || slices.Contains(f.args, "-Ws")
	if masterOption { // some sections are valid only with a master
		check = append(check, "-W")
	}
	for _, path := range system.OptionValues(f.args, "-f") {
		check, restart = append(check, "-f", kind.InCopy(f.dir, path)), append(restart, "-f", path)
	}
	hooks := config.Hooks{Check: kind.Command(check...), PIDFile: f.pidFile()}
	direct := kind.Command("sh", "-c", `kill -USR2 "$(cat "$0")"`, f.pidFile())
	if !f.conf.masterWorker && !masterOption {
		// Without a master, a new process takes over, and its exit code tells the result.
		direct, hooks.PIDFile = kind.Command(append([]string{"sh", "-c", `exec "$@" -sf $(cat "$0")`, f.pidFile()}, restart...)...), ""
	}
	if f.namedPIDFile() == "" && !f.running {
		p.Warn("the hooks need HAProxy's pid file: start it with -W -p %s", f.pidFile())
	}
	hooks.Apply, hooks.Health = p.ReloadHook(f.unit, f.running, direct, o), o.SitesHook(f.pidFile())
	p.Trees = []config.Tree{{Name: "haproxy", Path: f.dir, Preset: "haproxy", Ignore: kind.OwnFiles(f.dir, f.ownFiles()...), Hooks: hooks}}
	return p
}
