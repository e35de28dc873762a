package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) tokenListCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the valid join tokens",
		Long: `List the join tokens that are still valid. Secrets are not stored, so a token cannot
be printed again.`,
		Example: "  gatesync token list",
	}
	cmd.RunE = runOn(a.runningNode, func(ctx context.Context, c pb.LocalClient, _ []string) error {
		res, err := c.Tokens(ctx, &pb.TokensRequest{})
		if err != nil {
			return err
		}
		facts := listOf(res.GetTokens(), func(t *pb.OpenToken) tokenJSON {
			return tokenJSON{ID: t.GetId(), Expires: time.Unix(0, t.GetExpiresNs()).UTC(), Uses: t.GetUses(), UsedBy: list(t.GetUsedBy())}
		})
		if len(res.GetTokens()) == 0 {
			fmt.Fprintln(a.textErr(), "there are no valid join tokens")
			return a.printFacts(facts)
		}
		tableOf(a.textOut(), res.GetTokens(), []string{"TOKEN", "EXPIRES", "USES LEFT", "USED BY"}, func(t *pb.OpenToken) []string {
			left := int(t.GetUses()) - len(t.GetUsedBy())
			return []string{t.GetId(), stamp(t.GetExpiresNs()), fmt.Sprint(left), strings.Join(t.GetUsedBy(), ", ")}
		})
		return a.printFacts(facts)
	})
	return a.jsonFlag(cmd)
}

// tokenJSON is one element of `token list --json`.
type tokenJSON struct {
	ID      string    `json:"id"`
	Expires time.Time `json:"expires"`
	Uses    uint32    `json:"uses"`
	UsedBy  []string  `json:"used_by"`
}

func (a *app) tokenRevokeCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "revoke ID",
		Short:   "Revoke a join token",
		Long:    "Revoke a join token, by its id in `gatesync token list`. Nodes that have joined with it\nstay members.",
		Example: "  gatesync token revoke 3f9c2a71",
	}
	cmd.RunE = runOn(a.runningNode, func(ctx context.Context, c pb.LocalClient, args []string) error {
		if _, err := c.RevokeToken(ctx, &pb.RevokeTokenRequest{Id: args[0]}); err != nil {
			return err
		}
		return a.printResult(map[string]string{"revoked": args[0]}, "revoked %s\n", args[0])
	})
	return a.jsonFlag(cmd)
}
