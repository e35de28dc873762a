package release

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/hookservice"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/host/sandbox"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
)

// checkStarter starts the check so that it sees the copy at the tree's own path. Where that is
// impossible, it redirects the paths of a gateway's test, and warns if another check reads the tree.
// One goroutine at a time uses it; warning is safe for concurrent use.
type checkStarter struct {
	cfg        Config
	view       sandbox.View
	service    hookservice.Client
	references references
	mount      *vfs.Gate          // for reads in the tree
	checked    *manifest.Manifest // what the copy contains
	env        []string           // further variables for the next run
	beside     *checkStarter      // of another tree whose copy the next run sees, or nil
	namespace  namespaceEffect
	warning    atomic.Pointer[string]

	logs, scratch []string     // see allowWrites
	learned       []kind.Write // from the errors of earlier runs
}

// namespaceEffect is what a user namespace does to this check.
type namespaceEffect int

const (
	effectUnknown namespaceEffect = iota
	effectNone
	effectBreaks // as with sudo, or with capabilities that an operator has given the daemon
)

var errNamespaceBreaks = fmt.Errorf("%w: the check fails in a user namespace", sandbox.ErrUnavailable)

func newCheckStarter(cfg Config) *checkStarter {
	return &checkStarter{
		cfg: cfg, mount: vfs.NewGate(cfg.Path), view: sandbox.View{Tree: cfg.Path, Copy: cfg.Copy},
		service: hookservice.Client{Socket: cfg.HookSocket, Spare: cfg.spare}, references: references{path: cfg.Path},
	}
}

// start implements starter.
func (s *checkStarter) start(ctx context.Context, args []string, output *tail) (sandbox.Result, error) {
	ctx = platform.With(ctx, s.cfg.Host)
	machine := system.Machine{Environ: append(os.Environ(), s.env...), Proc: s.cfg.Host.Proc()}
	apply, _ := config.CommandWords(s.cfg.Hooks.Apply) // validated
	_, unit, _ := strings.Cut(strings.TrimSuffix(hookservice.ReloadOf(apply), ".service"), " ")
	run, err := vfs.PassLong(s.mount, "read", func() (kind.CheckRun, error) { // the pid file may be in the tree
		run := kind.CheckRun{Args: args, Env: machine.Environ, Tree: s.cfg.Path, Copy: s.cfg.Copy}
		return kinds.AsGateway(ctx, machine, run, unit, s.cfg.Hooks.PIDFile), nil
	}, nil)
	if err != nil {
		return sandbox.Result{}, err
	}
	refusal, _ := vfs.PassLong(s.mount, "read", func() (string, error) { return kinds.Precheck(run), nil }, nil) // else the test decides
	if refusal != "" {
		return sandbox.Result{Exit: refusal}, nil
	}

	if s.usesService() {
		s.allowNamedWrites()
	}
	result, err := s.inView(ctx, run, output)
	for err == nil && result.Exit != "" && s.usesService() && s.allowWrites(kinds.RefusedWrites(output.String())) {
		s.learned = append(s.learned, kinds.RefusedWrites(output.String())...)
		output.reset()
		result, err = s.inView(ctx, run, output)
	}
	if ctx.Err() != nil || !s.judge(err) {
		return result, err
	}
	output.reset()
	return s.withoutView(ctx, run, output)
}

// wholeView returns the trees and the copies of the next run.
func (s *checkStarter) wholeView() sandbox.View {
	view := s.view
	if s.beside != nil {
		view.Beside = &s.beside.view
	}
	return view
}

func (s *checkStarter) usesService() bool { return s.service.Installed() && !s.cfg.Hooks.Privileged }

// allowNamedWrites begins the sandbox's writable directories with those that the files name, because a script
// may hide the test's errors.
func (s *checkStarter) allowNamedWrites() {
	s.logs, s.scratch = nil, nil
	s.references.update(s.checked, s.cfg.Content)
	s.allowWrites(s.learned)
	for _, p := range slices.Sorted(maps.Keys(s.references.files)) {
		s.allowWrites(s.references.files[p].writes)
	}
}

// allowWrites makes the directories of some paths writable in the sandbox. It reports whether one of them is new.
func (s *checkStarter) allowWrites(writes []kind.Write) (added bool) {
	for _, w := range writes {
		dirs := &s.scratch
		switch w.How {
		case kind.Appends:
			dirs = &s.logs
		case kind.EnsuresDir:
			if _, err := os.Stat(w.Path); err == nil { // an overlay would hide the mounts beside it
				continue
			}
		}
		if dir := filepath.Dir(w.Path); !slices.Contains(*dirs, dir) {
			*dirs, added = append(*dirs, dir), true
		}
	}
	return added
}

// probe finds out what start would, without running the check.
func (s *checkStarter) probe(ctx context.Context) {
	_, err := s.inView(ctx, kind.CheckRun{Copy: s.cfg.Copy}, io.Discard)
	s.judge(err)
}

func (s *checkStarter) inView(ctx context.Context, run kind.CheckRun, output io.Writer) (sandbox.Result, error) {
	if s.usesService() {
		check := hookservice.Check{Tree: s.cfg.Tree, Path: s.cfg.Path, Args: run.Args, Env: run.Env, AtTree: kinds.RunsGateway(run)}
		check.Setting, check.Logs, check.Scratch = s.cfg.Hooks.Check, s.logs, s.scratch
		if s.beside != nil {
			check.BesideTree, check.BesidePath = s.beside.cfg.Tree, s.beside.cfg.Path
		}
		return s.service.Check(ctx, check, output)
	}
	view := s.wholeView()
	c := sandbox.Command{
		Args: run.Args, Dir: s.cfg.Copy, Env: run.Env, KeepOwners: kinds.RunsGateway(run),
		Launcher: s.cfg.Launcher, View: &view, AtTree: kinds.RunsGateway(run), UserNamespace: !sandbox.CanMount(),
	}
	if s.namespace == effectBreaks {
		return sandbox.Result{}, errNamespaceBreaks
	}
	result, err := sandbox.Run(ctx, c, output)
	if err == nil && len(run.Args) > 0 && c.UserNamespace && s.namespace == effectUnknown {
		if s.namespace = effectOn(ctx, c, result); s.namespace == effectBreaks {
			return result, errNamespaceBreaks
		}
	}
	return result, err
}

// effectOn tells a check that refuses the files from one that cannot work in a user namespace. After
// a failure it runs the check on the same files with and without the namespace.
func effectOn(ctx context.Context, c sandbox.Command, result sandbox.Result) namespaceEffect {
	passes := func(namespace bool) bool {
		c.View, c.UserNamespace = nil, namespace
		result, err := sandbox.Run(ctx, c, io.Discard)
		return err == nil && result.Exit == ""
	}
	switch {
	case result.Exit == "":
		return effectNone
	case !passes(false):
		return effectUnknown
	case passes(true):
		return effectNone
	case ctx.Err() != nil:
		return effectUnknown
	}
	return effectBreaks
}

// judge reports whether an error of inView means that the check must run without the view. It
// updates the warning.
func (s *checkStarter) judge(err error) (without bool) {
	warning := ""
	if without = lacksView(err); without {
		s.references.update(s.checked, s.cfg.Content)
		if how := howCheckReadsTree(s.cfg.Hooks.Check, s.cfg.Path, s.references.firstToTree()); how != "" && !s.canRedirect() {
			warning = fmt.Sprintf("%s, and the change cannot be shown at that path (%v)", how, err)
		}
	}
	if before := s.warning.Swap(&warning); warning != "" && (before == nil || *before == "") {
		s.cfg.Logger.Warn("the check reads the tree instead of the change", "tree", s.cfg.Tree, "why", warning)
	}
	return without
}

func lacksView(err error) bool {
	return errors.Is(err, sandbox.ErrUnavailable) || errors.Is(err, hookservice.ErrNotAllowed)
}

// howCheckReadsTree returns "" if the check reads only the copy. file is one that names the tree's path.
func howCheckReadsTree(command, tree string, file manifest.Path) string {
	switch {
	case strings.Contains(command, tree+"/") || !strings.Contains(command, config.CopyDir):
		return "the command reads " + tree + " instead of " + config.CopyDir
	case file != "":
		return fmt.Sprintf("%s refers to files in %s by absolute path", file, tree)
	}
	return ""
}
