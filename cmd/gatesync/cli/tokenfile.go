package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/node/datadir"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/wait"
)

// How long and for how many nodes the token in a --token-file is valid.
const (
	fileTokenTTL  = 30 * 24 * time.Hour
	fileTokenUses = 100
)

// serveWithToken runs the daemon. If the node has created the cluster, and --token-file names
// a file that does not exist, it writes a token there as soon as the daemon answers.
func (a *app) serveWithToken(cmd *cobra.Command, f *upFlags) error {
	file, _ := datadir.Dir(a.dataDir).ReadNode() // the start of the daemon reports a failure
	first := len(f.members) == 0 || !file.Joiner
	if _, err := os.Stat(f.tokenFile); f.tokenFile == "" || !first || !errors.Is(err, fs.ErrNotExist) {
		return a.serve(cmd, a.seedFlags(f))
	}
	ctx, stop := context.WithCancel(cmd.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := a.offerToken(ctx, f.tokenFile); err != nil && ctx.Err() == nil {
			fmt.Fprintf(a.Stderr, "no join token was written (%v): other nodes wait until you write the output of `gatesync token` to that file\n",
				err)
		}
	}()
	err := a.serve(cmd, a.seedFlags(f))
	stop()
	<-done
	return err
}

// offerToken writes a new token to a file, as soon as the daemon can make one.
func (a *app) offerToken(ctx context.Context, file string) error {
	for {
		token := ""
		err := a.withLocal(ctx, func(c pb.LocalClient) error {
			res, err := c.Token(ctx, &pb.TokenRequest{TtlNs: int64(fileTokenTTL), Uses: fileTokenUses})
			token = res.GetToken()
			return err
		})
		if err == nil {
			return writeToken(file, token)
		}
		if err := wait.For(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
}

// writeToken creates a file with a token that only this user can read. Readers find the whole
// token or no file.
func writeToken(file, token string) error {
	f, err := os.CreateTemp(filepath.Dir(file), ".token-*")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, token)
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), file)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}
