package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
)

// nginxPaths are the paths that an nginx works with.
type nginxPaths struct{ prefix, conf, pid string }

// nginxFacts describe an installed nginx.
type nginxFacts struct {
	program, version string
	built, used      nginxPaths // compiled in, and in effect
	logs             []string
	unit             unit
	running          bool
}

// submatch returns the first group of a pattern in a text, or "".
func submatch(pattern, text string) string {
	if m := regexp.MustCompile(pattern).FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
}

// builtPaths reads the output of `nginx -V`.
func builtPaths(shown string) nginxPaths {
	option := func(name, otherwise string) string { return cmp.Or(submatch(` --`+name+`=(\S+)`, shown), otherwise) }
	return nginxPaths{option("prefix", "/usr/local/nginx"), option("conf-path", "conf/nginx.conf"), option("pid-path", "logs/nginx.pid")}
}

// with returns the absolute paths of an nginx that is started with these arguments.
func (p nginxPaths) with(args []string) nginxPaths {
	p.prefix = filepath.Clean(cmp.Or(append(optionValues(args, "-p"), p.prefix)...))
	p.conf = absolute(p.prefix, cmp.Or(append(optionValues(args, "-c"), p.conf)...))
	p.pid = absolute(p.prefix, p.pid)
	return p
}

// findNginx plans for the nginx whose prefix or configuration is in dir, or for the usual one.
func (m Machine) findNginx(ctx context.Context, dir string, o Options) (Plan, error) {
	f := nginxFacts{unit: m.unit(ctx, "nginx")}
	if f.program = m.program("nginx", filepath.Join(dir, "sbin")); f.program == "" {
		return Plan{}, errors.New("nginx is not installed: install it, or name its directory, like --gateway nginx=/usr/local/nginx")
	}
	shown, err := run(ctx, nil, f.program, "-V")
	if err != nil {
		return Plan{}, err
	}
	built := builtPaths(shown)
	f.version, f.built = submatch(`version: \w+/(\S+)`, shown), built.with(nil)
	starts := m.nginxStarts(f.unit, dir)
	i := slices.IndexFunc(starts, func(args []string) bool {
		conf := built.with(args).conf
		return filepath.IsAbs(conf) && exists(conf) && (dir == "" || isBelow(resolved(dir), resolved(conf)))
	})
	if i < 0 {
		return Plan{}, fmt.Errorf("%s has no nginx.conf: name its directory, like --gateway nginx=/etc/nginx",
			cmp.Or(dir, filepath.Dir(f.built.conf)))
	}
	if f.used = built.with(starts[i]); resolved(built.with(f.unit.args).conf) != resolved(f.used.conf) {
		f.unit = unit{} // it runs another nginx
	}
	text, err := os.ReadFile(f.used.conf)
	if err != nil && !o.DryRun {
		return Plan{}, err
	}
	conf := parseNginx(string(text), globReader(filepath.Dir(f.used.conf)), 0)
	for _, d := range named(conf, "pid") {
		f.used.pid = absolute(f.used.prefix, d.words[1])
	}
	f.logs, f.running = nginxLogs(conf, f.used.prefix), ProbePID(f.used.pid) == nil
	p := planNginx(f, o)
	p.certificates = nginxCertificates(conf, p.Dir)
	p.warnOfCheck(m.tryCheck(ctx, p.Trees[0], f.unit, o))
	return p, nil
}

// nginxStarts returns the arguments with which nginx may be started here, the most likely first.
func (m Machine) nginxStarts(u unit, dir string) (starts [][]string) {
	if u.name != "" {
		starts = append(starts, u.args)
	}
	if dir == "" {
		return append(starts, nil)
	}
	for _, args := range m.processes() {
		if title, ok := strings.CutPrefix(args[0], "nginx: master process "); ok {
			starts = append(starts, strings.Fields(title))
		}
	}
	return append(starts, nil, []string{"-c", filepath.Join(dir, "nginx.conf")}, []string{"-p", dir, "-c", "conf/nginx.conf"})
}

func planNginx(f nginxFacts, o Options) Plan {
	dir := filepath.Dir(f.used.conf)
	p := Plan{Kind: "nginx", Version: f.version, Dir: dir}
	start := []string{f.program}
	if f.used.prefix != f.built.prefix {
		start = append(start, "-p", f.used.prefix)
	}
	check := command(slices.Concat(start, []string{"-t", "-q", "-c", inCopy(dir, f.used.conf)})...)
	if f.used.conf != f.built.conf {
		start = append(start, "-c", f.used.conf)
	}
	p.Trees = []config.Tree{{
		Name: "nginx", Path: dir, Preset: "nginx", Ignore: ownFiles(dir, append(f.logs, f.used.pid)...),
		Hooks: config.Hooks{
			Check: check, Apply: p.reloadHook(f.unit, f.running, command(append(start, "-s", "reload")...), o),
			Health: o.sitesHook(f.used.pid), PIDFile: f.used.pid,
		},
	}}
	return p
}

// globReader returns a function that reads the files of a pattern. A relative pattern belongs to dir.
func globReader(dir string) func(string) []string {
	return func(pattern string) []string {
		return lists.Map(glob(absolute(dir, pattern)), contentOf)
	}
}

// glob returns the paths that match a pattern. As in glob(3), a wildcard matches no hidden file.
func glob(pattern string) []string {
	files, _ := filepath.Glob(pattern) // the check reports a bad pattern
	return slices.DeleteFunc(files, func(file string) bool { return filepath.Base(file)[0] == '.' && filepath.Base(pattern)[0] != '.' })
}
