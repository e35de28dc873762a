package virtual

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/vcluster"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
)

func userVerbs() map[string]verb {
	return map[string]verb{
		"write":    {"FILES TEXT", func(s *session, args []string) error { return s.edit(args[0], args[1]) }},
		"remove":   {"FILES", func(s *session, args []string) error { return s.edit(args[0], "") }},
		"copy":     {"FILE FILE", (*session).copyFile},
		"reload":   {"", (*session).reload},
		"reloads":  {"[COUNT]", (*session).reloads},
		"churn":    {"FILE SECONDS [SECONDS_BEHIND]", (*session).churn},
		"publish":  {"FILE TEXT [FLAG...]", (*session).publish},
		"secretly": {"STEP [ARGUMENT...]", (*session).secretly},
		"gatesync": {"COMMAND [ARGUMENT...]", (*session).command},
	}
}

// edit writes files in place. Without a text, it removes them.
func (s *session) edit(pattern, text string) error {
	if !s.written {
		s.written = true
		s.oracle.takeEdits(s.node) // a later `wait` is about the new ones
	}
	defer s.oracle.lockDisk(s.node)()
	for _, file := range expand(pattern) {
		content := contentOf(file, text)
		replaced, _ := os.ReadFile(s.node.Path(file)) // it may be missing
		err := error(nil)
		if text == "" {
			err = s.node.Remove(file)
		} else {
			err = s.node.Write(file, content)
		}
		if err != nil {
			return err
		}
		s.oracle.edited(&write{node: s.node, file: file, text: text, content: content, byProgram: s.isProgram}, string(replaced))
	}
	return nil
}

// copyFile gives the content of a file a second name. The oracle does not learn of it, because its texts belong to one name.
func (s *session) copyFile(args []string) error {
	content, err := os.ReadFile(s.node.Path(args[0]))
	if err != nil {
		return err
	}
	return s.node.Write(args[1], string(content))
}

// reload reloads nginx by hand. A user of a stopped one gets an error, and goes on.
func (s *session) reload([]string) error {
	if err := s.node.Gateway.Reload(); err != nil {
		s.output = err.Error()
	}
	defer s.oracle.lock()()
	for _, w := range s.oracle.of(s.node).edits {
		w.reloaded = true
	}
	return nil
}

// reloads begins to count the reloads of this line's gateway, or expects their number.
func (s *session) reloads(args []string) error {
	if len(args) == 0 {
		s.loads = s.node.Gateway.Loads()
	} else if got := strconv.Itoa(s.node.Gateway.Loads() - s.loads); got != args[0] {
		return fmt.Errorf("%s was reloaded %s times", s.node.Name, got)
	}
	return nil
}

func (s *session) publish(args []string) error {
	w := &write{node: s.node, file: args[0], text: args[1], content: contentOf(args[0], args[1]), published: true}
	w.untried = slices.Contains(args, "off")
	tree, path, _ := strings.Cut(w.file, "/")
	from := s.TempDir()
	if err := s.node.Machine.WriteFile(filepath.Join(from, path), []byte(w.content)); err != nil {
		return err
	}
	s.oracle.published(w)
	return s.invoke(slices.Concat([]string{"publish", "--tree", tree, "--from", from, path}, args[2:]), func(code int) {
		switch {
		case code == 1 && vcluster.LacksStandIn(s.output):
			s.oracle.withheld(w)
		case code != 0 || slices.Contains(args, "--dry-run"):
		case slices.Contains(args, "--wait"): // it may end before the trial does
			s.oracle.committed(w)
		default:
			s.oracle.acknowledge([]*write{w}, w.at, s.Gateways())
		}
	})
}

// command runs gatesync, and tells the oracle what its exit code promises. The name of a file stands for its path.
func (s *session) command(args []string) error {
	args = slices.Clone(args)
	var named []string
	for i, arg := range args {
		if arg == "--" && i+1 < len(args) && args[i+1] == "job" {
			args[i+1] = map[string]string{"lock": s.job, "deploy": s.deployJob}[args[0]]
			break
		}
		if duration, isHook := strings.CutPrefix(arg, "job "); isHook {
			args[i] = s.deployJob + " " + duration
		}
		if n := s.alias(arg); n != nil && i > 0 {
			args[i] = n.Name
		}
		if strings.Contains(arg, "/") && s.node.Path(arg) != "" {
			named, args[i] = append(named, arg), s.node.Path(arg)
		}
	}
	judge := func(int) {}
	switch begun, own := time.Now(), []*vcluster.Node{s.node}; {
	case slices.ContainsFunc(args, func(arg string) bool { return arg == "--dry-run" || arg == "--revision" || arg == "--tree" }):
	case args[0] == "wait":
		edits := s.oracle.awaitedEdits(s.node, named)
		judge = onSuccess(func() { s.oracle.acknowledge(edits(s.output), begun, s.Gateways()) })
	case args[0] == "lock":
		s.oracle.takeEdits(s.node)
		judge = func(code int) {
			if edits := s.oracle.takeEdits(s.node); code == 0 {
				s.oracle.acknowledge(edits, begun, own)
			}
		}
	case args[0] == "resync":
		judge = onSuccess(func() { s.oracle.resynced(s.node, begun) })
	case args[0] == "recover":
		judge = onSuccess(func() { s.oracle.recovered(s.node) })
	case args[0] == "leave":
		judge = onSuccess(func() { s.Forget(s.node) })
	case args[0] == "approve":
		s.oracle.approving(s.node, named)
		judge = func(code int) { s.oracle.approved(s.node, begun, code) }
	case args[0] == "restore":
		s.oracle.discarding(s.targetOf(args), named)
	case args[0] == "revert", args[0] == "rollback", args[0] == "rollout" && slices.Contains(args, "abort"):
		defer s.oracle.reverting(s.node)()
	}
	return s.invoke(args, judge)
}

// targetOf returns the node that a command names with --node, or else the node that runs it.
func (s *session) targetOf(args []string) *vcluster.Node {
	for _, n := range s.Nodes() {
		if i := slices.Index(args, n.Name); i > 0 && args[i-1] == "--node" {
			return n
		}
	}
	return s.node
}

func onSuccess(do func()) func(int) {
	return func(code int) {
		if code == 0 {
			do()
		}
	}
}

// invoke runs a command line, which may end with "exits CODE".
func (s *session) invoke(args []string, judge func(code int)) error {
	want := ""
	if end := len(args) - 2; end > 0 && args[end] == "exits" {
		args, want = args[:end], args[end+1]
	}
	res := s.node.Run(args...)
	s.code = res.Code
	if s.output = res.Output; res.Code == vcluster.Killed && want == "" {
		return errInterrupted
	}
	if judge(res.Code); want != strconv.Itoa(res.Code) && (want != "" || res.Code == vcluster.ExitUsage) {
		return fmt.Errorf("%s exits with %d: %s", args[0], res.Code, strings.TrimSpace(res.Output))
	}
	return nil
}

// runJob is the program "job DURATION [FILES TEXT]" for `lock` and `deploy`. It writes at its end.
func (p *play) runJob(n *vcluster.Node, j *vhost.Job) int {
	d, err := time.Duration(0), errors.New("usage: job DURATION [FILES TEXT]")
	if len(j.Args) == 2 || len(j.Args) == 4 {
		d, err = time.ParseDuration(j.Args[1])
	}
	if j.Args[0] == p.job { // `deploy` gets another name
		defer p.oracle.holdLock(n)()
	}
	if err == nil && j.Sleep(d) && len(j.Args) == 4 {
		err = (&session{play: p, node: n}).edit(j.Args[2], j.Args[3])
	}
	if err != nil {
		fmt.Fprintln(j.Output, err)
		return 1
	}
	return 0
}
