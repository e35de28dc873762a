package release

import (
	"context"
	"path/filepath"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/redirect"
	"github.com/gatesync/gatesync/internal/host/sandbox"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
)

// This file runs a check on a machine that allows no mount namespace.

// canRedirect reports whether the check is a gateway's test whose paths can be led into the copy.
func (s *checkStarter) canRedirect() bool {
	words, _ := config.CommandWords(s.cfg.Hooks.Check) // validated
	run := kind.CheckRun{Args: config.CommandArgs(words, s.cfg.Copy), Tree: s.cfg.Path, Copy: s.cfg.Copy}
	can, err := vfs.Pass(s.mount, "stat", func() (bool, error) { return kinds.CanRedirect(run), nil }, nil)
	return err == nil && can
}

func (s *checkStarter) withoutView(ctx context.Context, run kind.CheckRun, output *tail) (sandbox.Result, error) {
	if s.canRedirect() {
		return s.runRedirected(ctx, run, output)
	}
	if s.beside != nil {
		return sandbox.Result{}, errNotShown
	}
	return s.runInCopy(ctx, run, output)
}

func (s *checkStarter) runRedirected(ctx context.Context, run kind.CheckRun, output *tail) (sandbox.Result, error) {
	view := s.wholeView()
	paths, err := vfs.Pass(s.mount, "stat", func() (*redirect.Redirect, error) { return redirect.New(view) }, nil)
	if err != nil {
		return sandbox.Result{}, err
	}
	defer func() { _ = paths.Close() }() // it has only opened directories

	// These include the files of modules, which the gateway's own configuration does not list.
	var naming []string
	for p, found := range s.references.files {
		if found.tree {
			naming = append(naming, filepath.Join(paths.Text(s.cfg.Path), string(p)))
		}
	}

	redirected, err := vfs.PassLong(s.mount, "read", func() (kind.CheckRun, error) { // ignored files are links into the tree
		if _, err := paths.Files(naming); err != nil {
			return run, err
		}
		return kinds.Redirect(run, paths)
	}, nil)
	if err != nil {
		return sandbox.Result{}, err
	}

	result, err := s.runInCopy(ctx, redirected, output)
	output.buf = []byte(paths.Output(string(output.buf)))
	return result, err
}

func (s *checkStarter) runInCopy(ctx context.Context, run kind.CheckRun, output *tail) (sandbox.Result, error) {
	c := sandbox.Command{Args: run.Args, Dir: s.cfg.Copy, Env: run.Env, Launcher: s.cfg.Launcher, KeepOwners: kinds.RunsGateway(run)}
	return sandbox.Run(ctx, c, output)
}
