package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/up"
	"github.com/gatesync/gatesync/internal/base/smallfile"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport"
)

const (
	// defaultOverlap is how long a replaced secret still works.
	defaultOverlap = 7 * 24 * time.Hour
	maxOverlap     = 366 * 24 * time.Hour
)

// newSecretAdvice says how a cluster gets a secret.
const newSecretAdvice = "make one with `gatesync secret new > FILE`, and set it with `gatesync secret rotate --secret-file FILE`"

func (a *app) secretCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "secret",
		Short: "Make, rotate or revoke the join secret",
		Long: `A join secret lets any number of nodes create and join a cluster with the same command,
` + "`gatesync up LIST --secret-file FILE`" + `. You make it before any node exists, and it does
not expire. It is never sent or stored, so gatesync cannot print it again.

Without a subcommand, show whether the cluster has a secret.`,
		Example: "  gatesync secret",
	}
	cmd.RunE = runOn(a.runningNode, func(ctx context.Context, c pb.LocalClient, _ []string) error {
		return a.printSecretStatus(c.SecretStatus(ctx, &pb.SecretStatusRequest{}))
	})
	cmd.AddCommand(a.secretNewCmd(), a.secretRotateCmd(), a.secretRevokeCmd())
	return a.jsonFlag(cmd)
}

func (a *app) secretNewCmd() *cobra.Command {
	return a.jsonFlag(&cobra.Command{
		Use:   "new",
		Short: "Print a new random secret",
		Long: `Print a new random secret. This needs no node and changes no cluster. Any other random
text of at least 20 characters works too.`,
		Example: "  (umask 077; gatesync secret new > secret)",
		RunE: func(*cobra.Command, []string) error {
			if a.json {
				return a.printJSON(map[string]string{"secret": transport.NewSecretText()})
			}
			_, err := fmt.Fprintln(a.Stdout, transport.NewSecretText())
			return err
		},
	})
}

func (a *app) secretRotateCmd() *cobra.Command {
	file, overlap := "", defaultOverlap
	cmd := &cobra.Command{
		Use:     "rotate --secret-file FILE",
		Aliases: []string{"set"},
		Short:   "Give the running cluster a new secret, or its first",
		Long: `Make the secret in FILE the cluster's join secret. The old one also works during the
overlap, so that you have time to change launch templates. Members are not affected.

Repeating the command changes nothing, except that a shorter --overlap ends the old
secret earlier. A secret that was revoked cannot be set again.`,
		Example: `  gatesync secret rotate --secret-file new-secret
  gatesync secret rotate --secret-file - --overlap 0 < new-secret`,
		Args: noArgs,
	}
	pathVar(cmd.Flags(), &file, "secret-file", "file with the new secret, or - for standard input")
	durationVar(cmd.Flags(), &overlap, "overlap", "how long the old secret still works, at most 366 days")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if overlap < 0 || overlap > maxOverlap {
			return usage(cmd, errors.New("--overlap must be between 0 and 366 days"))
		}
		secret, err := a.nextSecret(file)
		if err != nil {
			return usage(cmd, err)
		}
		put, err := putSecret(cmd.Context(), a.ask(), secret)
		if err != nil {
			return err
		}
		put.OverlapNs = int64(overlap)
		return a.printSecretStatus(a.ask().SetSecret(cmd.Context(), put))
	}
	return a.jsonFlag(cmd)
}

// nextSecret reads the secret for rotate. It ignores the variables, which may name the old one.
func (a *app) nextSecret(file string) (transport.Secret, error) {
	switch file {
	case "":
		return transport.Secret{}, errors.New("--secret-file is missing: " + newSecretAdvice)
	case "-":
		text, err := up.DecodeCredential(smallfile.ReadAll(a.Stdin, "the input", smallfile.Token))
		if err != nil {
			return transport.Secret{}, err
		}
		return transport.ParseSecret(text)
	}
	return a.joinSecret(file)
}

func (a *app) secretRevokeCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "revoke",
		Short: "End the join secret and all tokens at once",
		Long: `End the join secret, all earlier ones and all join tokens, for good. Members stay
members. ` + "`gatesync remove --untrusted`" + ` does this too.`,
		Example: "  gatesync secret revoke",
	}
	cmd.RunE = runOn(a.runningNode, func(ctx context.Context, c pb.LocalClient, _ []string) error {
		return a.printSecretStatus(c.RevokeSecret(ctx, &pb.RevokeSecrets{}))
	})
	return a.jsonFlag(cmd)
}

// secretJSON is the output of `secret --json`.
type secretJSON struct {
	Set     *time.Time  `json:"set"` // null without a secret
	OldEnds []time.Time `json:"old_ends"`
	Revoked bool        `json:"revoked"`
}

// printSecretStatus prints the daemon's answer, or returns its error.
func (a *app) printSecretStatus(s *pb.SecretStatusResponse, err error) error {
	switch {
	case err != nil:
		return err
	case s.GetRevoked():
		fmt.Fprintln(a.textOut(), "the join secret was revoked, so new nodes need another:", newSecretAdvice)
	case s.GetSetNs() == 0:
		fmt.Fprintln(a.textOut(), "the cluster has no join secret:", newSecretAdvice)
	default:
		fmt.Fprintln(a.textOut(), "the join secret was set at", stamp(s.GetSetNs()))
	}
	for _, ends := range s.GetOldEndsNs() {
		fmt.Fprintln(a.textOut(), "an earlier secret works until", stamp(ends))
	}
	facts := secretJSON{Revoked: s.GetRevoked()}
	if s.GetSetNs() != 0 {
		facts.Set = new(time.Unix(0, s.GetSetNs()).UTC())
	}
	facts.OldEnds = listOf(s.GetOldEndsNs(), func(ns int64) time.Time { return time.Unix(0, ns).UTC() })
	return a.printFacts(facts)
}
