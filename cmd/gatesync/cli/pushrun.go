package cli

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/push"
	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/command/client"
)

// maxParallelPushes is how many logins a jump host's sshd accepts at once by default.
const maxParallelPushes = 10

// targetPush is the push to one of the targets of a command, and its result.
type targetPush struct {
	name    string // as it was typed
	options push.Options

	done []target.Summary
	took time.Duration
	err  error
}

// pushAll pushes to all targets in parallel, and prints the result of each when it ends.
func (a *app) pushAll(cmd *cobra.Command, pushes []*targetPush, quiet bool) error {
	for _, p := range pushes {
		if err := p.options.Check(); err != nil {
			return usage(cmd, err)
		}
	}
	defer deferGC()()
	several := len(pushes) > 1
	var running errgroup.Group
	var printing sync.Mutex
	running.SetLimit(maxParallelPushes)
	for _, p := range pushes {
		running.Go(func() error {
			a.pushOne(cmd.Context(), p, !quiet && !several)
			printing.Lock()
			defer printing.Unlock()
			a.printPush(p, quiet, several)
			return nil
		})
	}
	_ = running.Wait() // each push has its own error
	if err := pushes[0].err; !several && err != nil {
		return err
	}
	if err := a.printFacts(newJSONPushes(pushes)); err != nil {
		return err
	}
	return pushOutcome(pushes)
}

func (a *app) pushOne(ctx context.Context, p *targetPush, showProgress bool) {
	begun := time.Now()
	if showProgress {
		bar := a.newProgress("push")
		defer bar.end()
		p.options.Push.Progress = bar.showPush
	}
	p.done, p.err = push.Run(ctx, p.options)
	p.took = time.Since(begun)
}

// pushOutcome returns the error for the exit code, which is that of the worst result.
func pushOutcome(pushes []*targetPush) error {
	var broken, held, failed, differences int
	for _, p := range pushes {
		if p.err != nil {
			broken++
		}
		for _, s := range p.done {
			held, failed = held+s.Held(), failed+s.Failed()
			if p.options.Push.DryRun {
				differences += s.Differences()
			}
		}
	}
	switch {
	case broken > 0:
		return fmt.Errorf("%d of %d targets failed", broken, len(pushes))
	case differences > 0:
		return silent(errDifferences)
	case failed > 0:
		return silent(errors.New("not everything could be pushed")) // the report names the paths
	case held > 0:
		return silent(client.ErrHeld)
	}
	return nil
}
