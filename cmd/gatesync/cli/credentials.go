package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/up"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport"
)

func secretFileFlag(cmd *cobra.Command, file *string) {
	pathVar(cmd.Flags(), file, "secret-file", "file with the cluster's join secret (see 'gatesync secret')")
}

// joinSecret returns the secret of --secret-file, GATESYNC_SECRET_FILE or GATESYNC_SECRET, in
// that order. Without any of them it returns the zero value.
func (a *app) joinSecret(file string) (secret transport.Secret, err error) {
	from, text := config.EnvPrefix+"SECRET", a.env("SECRET", "")
	if file = cmp.Or(file, a.env("SECRET_FILE", "")); file != "" {
		if text, err = up.ReadCredential(file); err != nil {
			// The path is left out, because it may be the secret itself, given by mistake.
			return secret, fmt.Errorf("cannot read the file of --secret-file or %sSECRET_FILE: %w", config.EnvPrefix, withoutPath(err))
		}
		from = file
	} else if text == "" {
		return secret, nil
	}
	if secret, err = transport.ParseSecret(text); err != nil {
		return secret, fmt.Errorf("%s: %w", from, err)
	}
	return secret, nil
}

// putSecret derives the keys of a secret for the daemon's cluster. The daemon gets only those.
func putSecret(ctx context.Context, c pb.LocalClient, secret transport.Secret) (*pb.PutSecret, error) {
	now, err := c.SecretStatus(ctx, &pb.SecretStatusRequest{})
	if err != nil {
		return nil, err
	}
	v, err := secret.Verifier(now.GetClusterId())
	return &pb.PutSecret{JoinKey: v.JoinKey, MemberKey: v.MemberKey}, err
}

// warnOfSecret reports a secret that does not work. That stops no member, because only new nodes need it.
func (a *app) warnOfSecret(err error) {
	fmt.Fprintln(a.Stderr, "new nodes cannot join with this node's secret:", err)
}

// offerSecret gives this node's secret, if it has one, to a cluster that has never had one. It
// returns when the cluster has accepted or refused it, or when ctx ends.
func (a *app) offerSecret(ctx context.Context, secret transport.Secret) {
	var put *pb.PutSecret
	for !secret.IsZero() {
		var err error
		if put == nil {
			put, err = putSecret(ctx, a.ask(), secret)
		}
		if err == nil {
			put.OnlyFirst = true
			_, err = a.ask().SetSecret(ctx, put)
		}
		switch status.Code(err) {
		case codes.OK:
			return
		case codes.PermissionDenied:
			a.warnOfSecret(err)
			return
		}
		if await.For(ctx, daemonPollInterval) != nil {
			return
		}
	}
}

// withoutPath returns the cause of an error that names a path.
func withoutPath(err error) error {
	if at, ok := errors.AsType[*os.PathError](err); ok {
		return at.Err
	}
	return err
}
