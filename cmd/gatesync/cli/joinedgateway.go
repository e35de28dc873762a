package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/client"
	"github.com/gatesync/gatesync/internal/text"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/wait"
)

const (
	firstLoadTimeout  = 30 * time.Second
	firstLoadInterval = 100 * time.Millisecond
)

// finishJoin waits until a joiner's gateways have loaded the cluster's files, and then chooses their health hooks again.
// The first choice was made for the files that the join has replaced.
func (a *app) finishJoin(ctx context.Context, f *gatewayFlags) error {
	var settings [][2]string
	m, o := f.machine(a)
	for _, p := range f.plans {
		for _, t := range p.Trees {
			if t.Hooks.Apply == "" {
				continue
			}
			if err := a.awaitFirstLoad(ctx, t.Name); err != nil {
				fmt.Fprintf(a.Stderr, "warning: tree %s: the gateway has not loaded the cluster's files yet; see `gatesync status`\n", t.Name)
				continue
			}
			health, err := m.HealthNow(ctx, p, t, o)
			if err != nil {
				fmt.Fprintf(a.Stderr, "warning: tree %s: health may not fit the cluster's files: %s\n", t.Name, text.Printable(err.Error()))
			} else if health != t.Hooks.Health {
				fmt.Fprintf(a.Stdout, "tree %s has the cluster's files, so health is now: %s\n", t.Name, text.Printable(health))
				settings = append(settings, [2]string{"trees." + t.Name + ".hooks.health", health})
			}
		}
	}
	if len(settings) == 0 {
		return ctx.Err()
	}
	if err := config.SetAll(a.dataDir, settings); err != nil {
		return err
	}
	_, err := a.settings(ctx, true)
	return err
}

func (a *app) awaitFirstLoad(ctx context.Context, tree string) error {
	ctx, cancel := context.WithTimeout(ctx, firstLoadTimeout)
	defer cancel()
	return a.withLocal(ctx, func(c pb.LocalClient) error {
		for {
			s, err := client.Status(ctx, c)
			if err != nil || slices.ContainsFunc(s.Trees, func(t status.TreeStatus) bool { return t.Name == tree && firstLoadEnded(t) }) {
				return err
			}
			if err := wait.For(ctx, firstLoadInterval); err != nil {
				return err
			}
		}
	})
}

// firstLoadEnded reports whether apply has run with the cluster's files, or waiting for that cannot help.
func firstLoadEnded(t status.TreeStatus) bool {
	r := t.Release
	return r != nil && (r.Loaded > 0 || r.Refused != nil || r.Apply != nil && r.Apply.Revision > 0)
}
