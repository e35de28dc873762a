package cli

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/top"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/internal/report/overview"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) topCmd() *cobra.Command {
	return a.jsonFlag(&cobra.Command{
		Use:   "top",
		Short: "Watch the cluster in the terminal",
		Long: `Show a live view of the cluster: its health, the members, held changes and saved copies
on this node, the last hour, and the latest revisions. The status page shows the same
in a browser, at the address in the setting "http" (http://localhost:7947).

Use the arrow keys to scroll and q to quit. Without a terminal, top prints once.
--json prints once what ` + "`gatesync status --json`" + ` prints.`,
		Example: "  gatesync top\n  ssh -t gw1 gatesync top",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.json {
				return a.withStatus(cmd.Context(), nodeChoice{}, (*app).showStatus)
			}
			gatherer := &overview.Gatherer{}
			source := func(ctx context.Context) (o *overview.Overview, err error) {
				ctx, cancel := context.WithTimeout(ctx, top.AnswerTimeout)
				defer cancel()
				err = a.withLocal(ctx, func(c pb.LocalClient) error {
					gatherer.Source = client.OverviewSource{LocalClient: c}
					o, err = gatherer.Gather(ctx)
					return err
				})
				return o, err
			}
			if terminal, ok := unescaped(a.Stdout).(*os.File); ok && isTerminal(terminal) {
				return top.Watch(cmd.Context(), source, a.Stdin, terminal, a.variable("NO_COLOR") == "")
			}
			return top.Print(cmd.Context(), source, a.Stdout)
		},
	})
}
