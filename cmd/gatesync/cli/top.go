package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/node/local"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/web/overview"
)

const (
	topEvery  = time.Second
	topWithin = 8 * time.Second // for one answer of the daemon
	plainTop  = 100             // columns where no terminal has a width
)

func (a *app) topCmd() *cobra.Command {
	return &cobra.Command{
		Use:   "top",
		Short: "Watch the cluster in the terminal",
		Long: `Show live how the cluster is, and the command that helps: the members, what waits
for a decision in the trees of this node, the last hour, and the latest
revisions. A browser on this machine shows the same at the address of ` + "`http`" + `
(http://localhost:7947).

The arrow keys scroll, and q ends it. Without a terminal, top prints once.`,
		Example: "  gatesync top\n  ssh -t gw1 gatesync top",
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !isTerminal(a.Stdout) {
				return a.printTop(cmd.Context())
			}
			return a.watchTop(cmd.Context())
		},
	}
}

// printTop prints one overview, for pipes and files.
func (a *app) printTop(ctx context.Context) error {
	o, err := a.gather(ctx, &overview.Gatherer{})
	if err != nil {
		return err
	}
	for _, l := range drawTop(o, plainTop) {
		fmt.Fprintln(a.Stdout, l.paint(false))
	}
	return nil
}

// watchTop shows the overview until q or a signal ends it. It goes on when the daemon
// restarts.
func (a *app) watchTop(ctx context.Context) error {
	ctx, quit := context.WithCancel(ctx)
	defer quit()
	s, err := openScreen(a.Stdin, a.Stdout, quit)
	if err != nil {
		return err
	}
	defer s.close()
	s.colours = a.noColour() == ""
	g := &overview.Gatherer{}
	tick := time.NewTicker(topEvery)
	defer tick.Stop()
	for {
		o, err := a.gather(ctx, g)
		var off *local.NotRunningError
		switch {
		case ctx.Err() != nil:
			return nil
		case err == nil:
			s.draw = func(width int) []line { return drawTop(o, width) }
		case errors.As(err, &off) || errors.Is(err, context.DeadlineExceeded):
			s.draw = func(width int) []line { return wrap("", err.Error(), levelStyle[overview.Problem], width) }
		default:
			return err
		}
		if err := s.show(ctx, tick.C); err != nil || ctx.Err() != nil {
			return err
		}
	}
}

// gather asks the daemon.
func (a *app) gather(ctx context.Context, g *overview.Gatherer) (o *overview.Overview, err error) {
	ctx, cancel := context.WithTimeout(ctx, topWithin)
	defer cancel()
	err = a.withLocal(ctx, func(c pb.LocalClient) error {
		g.Source = daemonSource{c}
		o, err = g.Gather(ctx)
		return err
	})
	return o, err
}

// noColour returns the value of NO_COLOR, which asks every program for plain text.
func (a *app) noColour() string {
	for _, kv := range a.Environ {
		if name, value, _ := strings.Cut(kv, "="); name == "NO_COLOR" {
			return value
		}
	}
	return ""
}
