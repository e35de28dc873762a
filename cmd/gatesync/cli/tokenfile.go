package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/up"
	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/base/await"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport"
)

const (
	// daemonPollInterval is the time between attempts to reach a daemon that starts.
	daemonPollInterval = 200 * time.Millisecond
	// tokenFileInterval is the time between two checks of a token file.
	tokenFileInterval = time.Second
	// tokenFileRetryInterval follows a write that failed, because each attempt makes a token.
	tokenFileRetryInterval = time.Minute
)

// tokenFile is the file of --token-file. Every node that has it keeps it valid, because the
// node that wrote it may be gone.
type tokenFile struct {
	path string
	// create allows writing a file that is missing. Other nodes than the first learn from the
	// token that gatesync writes the file, because an operator may delete a file after its use.
	create bool
}

// keepTokenFile keeps a token file valid until ctx ends. The daemon decides when the token is due.
func (a *app) keepTokenFile(ctx context.Context, file tokenFile) {
	for said := ""; ; {
		delay, problem := daemonPollInterval, ""
		_ = a.withLocal(ctx, func(c pb.LocalClient) error { // fails only while no daemon runs
			delay, problem = file.renew(ctx, c)
			return nil
		})
		if problem != "" && problem != said {
			fmt.Fprintln(a.Stderr, problem)
		}
		said = problem
		if await.For(ctx, delay) != nil {
			return
		}
	}
}

// renew replaces the token if it is due. It returns the time until the next check, and what
// the operator must know.
func (f *tokenFile) renew(ctx context.Context, c pb.LocalClient) (delay time.Duration, problem string) {
	req := &pb.RenewFileTokenRequest{}
	info, err := os.Stat(f.path)
	switch {
	case err == nil:
		req.Token, req.WrittenNs = f.token(), info.ModTime().UnixNano()
		if req.Token == "" || unix.Access(filepath.Dir(f.path), unix.W_OK) != nil {
			return tokenFileInterval, "" // the operator or another node writes this file
		}
	case !errors.Is(err, fs.ErrNotExist) || !f.create:
		return tokenFileInterval, ""
	}
	res, err := c.RenewFileToken(ctx, req)
	if err != nil {
		return tokenFileInterval, "" // the daemon reports a missing quorum itself
	}
	f.create = f.create || res.GetManaged() || res.GetRevoked()
	if res.GetRevoked() {
		return tokenFileInterval, fmt.Sprintf("the token in %s was revoked and is not renewed, because an untrusted machine may read that file: "+
			"end its access, then delete the file to get a new token", f.path)
	}
	if res.GetToken() == "" {
		return tokenFileInterval, ""
	}
	if f.token() != req.GetToken() { // another node was faster
		revokeUnused(ctx, c, res.GetToken())
	} else if err := f.write(res.GetToken(), info); err != nil {
		revokeUnused(ctx, c, res.GetToken())
		return tokenFileRetryInterval, fmt.Sprintf("no join token was written (%v): "+
			"new nodes wait until you write the output of `gatesync token` to %s", err, f.path)
	}
	return tokenFileInterval, ""
}

// token returns the text in the file, or "" if it cannot be read.
func (f *tokenFile) token() string {
	text, _ := up.ReadCredential(f.path)
	return text
}

// write replaces the file in one step. A new file is private, and old, which may be nil, keeps
// its permissions.
func (f *tokenFile) write(token string, old fs.FileInfo) error {
	if old == nil {
		return atomicfile.Replace(f.path, []byte(token+"\n"), 0o600, nil)
	}
	return atomicfile.Rewrite(f.path, []byte(token+"\n"))
}

// revokeUnused revokes a token that no file has. A failure does no harm, because only this
// process has seen the token.
func revokeUnused(ctx context.Context, c pb.LocalClient, token string) {
	if tok, err := transport.ParseToken(token); err == nil {
		_, _ = c.RevokeToken(ctx, &pb.RevokeTokenRequest{Id: tok.ID})
	}
}
