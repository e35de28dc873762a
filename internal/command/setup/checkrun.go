package setup

import (
	"cmp"
	"context"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/smallfile"
	"github.com/gatesync/gatesync/internal/hook/hookservice"
)

// CheckRun is one run of a check hook, under the conditions that nginx or HAProxy has now.
type CheckRun struct {
	Args, Env  []string
	Tree, Copy string // the tree's directory, and that of the files to check
}

// gatewayStart is how a gateway is started. The zero value means that this is unknown.
type gatewayStart struct {
	args []string
	env  map[string]string
	dir  string
	root bool // it is a process of root
}

// gatewayOf returns "nginx" or "haproxy" for a command line that starts one of them, and otherwise "".
func gatewayOf(args []string) string {
	if len(args) == 0 {
		return ""
	}
	return map[string]string{"nginx": "nginx", "nginx-debug": "nginx", "openresty": "nginx", "haproxy": "haproxy"}[filepath.Base(args[0])]
}

// RunsGateway reports whether the check is nginx or HAProxy itself, and not a script.
func (c CheckRun) RunsGateway() bool { return gatewayOf(c.Args) != "" }

// AsGateway gives a check the environment and the arguments of the gateway. They come from the gateway's
// systemd unit, or else from the process in its pid file. Both names may be empty.
func (m Machine) AsGateway(ctx context.Context, c CheckRun, unitName, pidFile string) CheckRun {
	var start gatewayStart
	if unitName != "" {
		start = m.unit(ctx, unitName).start()
	}
	if gatewayOf(start.args) == "" && len(start.args) > 0 && c.RunsGateway() { // the unit starts a wrapper
		c = c.with(gatewayStart{args: c.Args[:1], env: start.env}) // the environment of a root process cannot be read
	}
	if gatewayOf(start.args) == "" && pidFile != "" {
		start = m.startOfProcess(pidIn(pidFile))
	}
	return c.with(start)
}

// CommandLine returns how the process of a pid file was started, or nil.
func (m Machine) CommandLine(pidFile string) []string { return m.startOfProcess(pidIn(pidFile)).args }

func pidIn(file string) string {
	content, _ := smallfile.Read(file, smallfile.PID) // an unreadable file names no process
	return submatch(`^\s*(\d+)`, string(content))
}

// TestOfUnit returns a check's command line with the program and the options of a unit, or nil if the unit
// does not start that gateway. shown is the output of `systemctl show`.
func (m Machine) TestOfUnit(c CheckRun, shown string) []string {
	start := parseUnit("", shown, globReader("/")).start()
	if gatewayOf(start.args) == "" { // the unit starts a wrapper
		if start = m.startOfProcess(submatch(`(?m)^MainPID=(\d+)`, shown)); !start.root {
			return nil // a process can change its own command line
		}
	}
	if !c.RunsGateway() || gatewayOf(start.args) != gatewayOf(c.Args) {
		return nil
	}
	return slices.Concat(start.args[:1], c.with(start).Args[1:])
}

func (u unit) start() gatewayStart {
	return gatewayStart{args: u.args, env: u.env, dir: cmp.Or(u.dir, "/")}
}

// haproxyInternal matches the variables in which HAProxy's master and systemd keep their own state.
var haproxyInternal = regexp.MustCompile(`^(HAPROXY_(MWORKER.*|PROCESSES|CFGFILES|(MASTER_)?CLI|LOAD_SUCCESS|STARTUP.*)|NOTIFY_SOCKET)$`)

func (m Machine) startOfProcess(pid string) gatewayStart {
	if pid == "" {
		return gatewayStart{}
	}
	read := func(name string) string {
		return strings.TrimRight(contentOf(filepath.Join(m.Proc, pid, name)), "\x00")
	}
	s := gatewayStart{args: strings.Split(read("cmdline"), "\x00"), root: submatch(`(?m)^Uid:\s+\d+\s+(\d+)`, read("status")) == "0"}
	if title, ok := strings.CutPrefix(s.args[0], "nginx: master process "); ok {
		s.args = strings.Fields(title) // the title has overwritten the environment
		return s
	}
	s.dir, _ = os.Readlink(filepath.Join(m.Proc, pid, "cwd")) // unknown for another user's process
	s.env = map[string]string{}
	for variable := range strings.SplitSeq(read("environ"), "\x00") {
		if name, value, ok := strings.Cut(variable, "="); ok && !haproxyInternal.MatchString(name) {
			s.env[name] = value
		}
	}
	return s
}

// with returns the check for a gateway that is started like s.
func (c CheckRun) with(s gatewayStart) CheckRun {
	kind := gatewayOf(s.args)
	if kind == "" {
		return c
	}
	c.Env = slices.Clone(c.Env)
	for _, name := range slices.Sorted(maps.Keys(s.env)) {
		at := slices.IndexFunc(c.Env, func(variable string) bool { return strings.HasPrefix(variable, name+"=") })
		switch {
		case at < 0:
			c.Env = append(c.Env, name+"="+s.env[name])
		case c.RunsGateway() && name != "PATH": // a script keeps the daemon's values
			c.Env[at] = name + "=" + s.env[name]
		}
	}
	switch {
	case kind != gatewayOf(c.Args):
	case kind == "nginx":
		c.Args = c.nginxArgs(s.args)
	default:
		c.Args = c.haproxyArgs(s)
	}
	return c
}

// copied returns where the copy has an absolute path, and reports whether that path is in the tree.
func (c CheckRun) copied(path string) (string, bool) {
	if rel, ok := below(c.Tree, path); ok {
		return filepath.Join(c.Copy, rel), true
	}
	return path, false
}

// nginxArgs takes the options -c, -p and -g from nginx's own command line. The check keeps a -g of its own,
// and a -p that leads into the copy.
func (c CheckRun) nginxArgs(started []string) []string {
	args := slices.Clone(c.Args)
	set := func(option, value string) {
		if at := slices.Index(args[:len(args)-1], option); at >= 0 {
			args[at+1] = value
		} else {
			args = append(args, option, value)
		}
	}
	prefix := cmp.Or(optionValues(started, "-p")...)
	if filepath.IsAbs(prefix) && !strings.HasPrefix(cmp.Or(optionValues(args, "-p")...), c.Copy) {
		set("-p", prefix)
	}
	for _, conf := range optionValues(started, "-c") {
		if copied, inTree := c.copied(absolute(prefix, conf)); inTree {
			set("-c", copied)
		}
	}
	// Neither systemd nor a process title shows the quotation marks around the directives.
	if directives := submatch(` -g (.*;)`, strings.Join(started, " ")); directives != "" && !slices.Contains(args, "-g") {
		set("-g", directives)
	}
	return args
}

// haproxyArgs makes a check of HAProxy's own command line. It keeps a check that has options of the operator's
// choice, and one whose tree that command line does not name.
func (c CheckRun) haproxyArgs(s gatewayStart) []string {
	chosen := func(arg string) bool {
		return strings.HasPrefix(arg, "-") && !slices.Contains([]string{"-c", "-f", "-q", "-W", "-Ws"}, arg)
	}
	args, readsTree := []string{c.Args[0], "-c"}, false
	dir := absolute(s.dir, cmp.Or(optionValues(s.args, "-C")...))
	if filepath.IsAbs(dir) {
		copied, _ := c.copied(dir)
		args = append(args, "-C", copied)
	}
	option := ""
	for _, arg := range s.args[1:] {
		switch {
		case strings.HasPrefix(arg, "-"):
			if option = arg; arg == "-W" || arg == "-Ws" {
				args = append(args, "-W")
			} else if arg == "-dr" || arg == "-dW" {
				args = append(args, arg)
			}
		case option == "-f" || option == "--":
			copied, inTree := c.copied(absolute(dir, arg))
			args, readsTree = append(args, "-f", copied), readsTree || inTree
		case slices.Contains([]string{"-L", "-n", "-N", "-m"}, option):
			args = append(args, option, arg)
		}
	}
	if !readsTree || slices.ContainsFunc(c.Args, chosen) {
		return c.Args
	}
	return args
}

// directivesOption matches nginx's -g, with which the settings could choose a module that root loads.
var directivesOption = regexp.MustCompile(`^-[?hvVtTq]*g`)

// GatewayTests returns the checks that are nginx or HAProxy itself, for the trees that may reload a unit.
func GatewayTests(trees []config.Tree) map[string]hookservice.Test {
	tests := map[string]hookservice.Test{}
	for _, t := range trees {
		check, _ := config.CommandWords(t.Hooks.Check) // validated
		apply, _ := config.CommandWords(t.Hooks.Apply)
		_, unit, reloads := strings.Cut(hookservice.ReloadOf(apply), " ")
		if reloads && !t.Hooks.Privileged && !slices.ContainsFunc(check, directivesOption.MatchString) && gatewayOf(check) != "" {
			tests[t.Name] = hookservice.Test{Unit: unit, Command: t.Hooks.Check}
		}
	}
	return tests
}
