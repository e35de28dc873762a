package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/transport"
)

// route says how push reaches a target.
type route struct {
	dial    func(ctx context.Context) (io.ReadWriteCloser, error)
	explain func(error) error // ends the route, and adds details to the error of a push
	secret  transport.Token
}

// routeTo finds the route to the target of a push.
func (a *app) routeTo(cmd *cobra.Command, f *pushFlags) (*route, error) {
	s, isSSH, err := target.ParseSSH(f.to)
	switch {
	case err != nil:
		return nil, usage(cmd, err)
	case !isSSH && !isPath(f.to):
		return a.portRoute(cmd, f)
	}
	name := "tree"
	if len(f.trees) == 1 {
		name = f.trees[0]
	} else if f.from == "" || len(f.trees) > 1 {
		return nil, usage(cmd, errors.New("this target is one directory; name the tree to push with --tree"))
	}
	if !isSSH {
		return a.localRoute(cmd, f, name)
	}
	tree, err := s.Tree(name, f.preset, f.ignore)
	if err != nil {
		return nil, usage(cmd, err)
	}
	o := target.SSHOptions{Command: strings.Fields(f.ssh), Binary: f.remoteBinary, Tree: tree, DataDir: f.remoteDataDir}
	if f.remoteReserve != "" {
		o.Args = []string{"--free-reserve", f.remoteReserve}
	}
	r := &route{explain: unexplained}
	r.dial = func(ctx context.Context) (io.ReadWriteCloser, error) {
		conn, err := s.Dial(ctx, o)
		if err != nil {
			return nil, err
		}
		r.explain = conn.Explain
		return conn, nil
	}
	return r, nil
}

func unexplained(err error) error { return err }

// isPath reports whether a target is a directory of this machine.
func isPath(to string) bool {
	return filepath.IsAbs(to) || to == "." || to == ".." || strings.HasPrefix(to, "./") || strings.HasPrefix(to, "../")
}

// portRoute returns the route to a listening target.
func (a *app) portRoute(cmd *cobra.Command, f *pushFlags) (*route, error) {
	host, port, err := net.SplitHostPort(f.to)
	switch {
	case err == nil && strings.ContainsAny(port, "/~"): // as rsync and scp write it
		if !strings.HasPrefix(port, "/") {
			port = "/~/" + strings.TrimPrefix(port, "~/")
		}
		return nil, usage(cmd, fmt.Errorf("%q is not a valid target; for a directory of another host write ssh://%s%s", f.to, host, port))
	case err != nil && !strings.Contains(f.to, ":"):
		return nil, usage(cmd, fmt.Errorf("%q is not a valid target; write HOST:PORT, ssh://HOST/PATH, or ./%s for a directory of this machine",
			f.to, f.to))
	}
	r := &route{explain: unexplained}
	if r.secret, err = f.parseToken(); err != nil {
		return nil, usage(cmd, err)
	}
	r.dial = func(ctx context.Context) (io.ReadWriteCloser, error) {
		return transport.DialTarget(ctx, f.to, r.secret)
	}
	return r, nil
}

// parseToken finds the token of a listening target.
func (f *pushFlags) parseToken() (transport.Token, error) {
	text := f.token
	if f.tokenFile != "" {
		b, err := os.ReadFile(f.tokenFile)
		if err != nil {
			return transport.Token{}, err
		}
		if text, err = config.Text(b); err != nil {
			return transport.Token{}, fmt.Errorf("%s: %w", f.tokenFile, err)
		}
	}
	if text == "" {
		return transport.Token{}, errors.New("the token of the target is missing; pass the file `token` of its data directory with --token-file, or its content with --token")
	}
	t, err := transport.ParseToken(config.Typed(text))
	var wrong *transport.TokenError
	if errors.As(err, &wrong) && !wrong.Typo {
		err = fmt.Errorf("this is not a target's token, because it %s: pass the file `token` of the target's data directory with --token-file", wrong.Why)
	}
	return t, err
}

// localRoute returns the route to a directory of this machine. A receiver in this process changes it.
func (a *app) localRoute(cmd *cobra.Command, f *pushFlags, name string) (*route, error) {
	dir, err := filepath.Abs(f.to)
	if err != nil {
		return nil, err
	}
	if f.from != "" && config.Nested(realPath(f.from), realPath(dir)) {
		return nil, usage(cmd, fmt.Errorf("%s and %s are the same directory, or one contains the other", f.from, f.to))
	}
	reserve := f.remoteReserve
	if reserve == "" {
		reserve = config.Default().FreeReserve.String()
	}
	free, err := config.ParseSize(reserve)
	if err != nil {
		return nil, usage(cmd, fmt.Errorf("--remote-free-reserve: %w", err))
	}
	tree, err := target.SSH{Path: dir}.Tree(name, f.preset, f.ignore)
	if err != nil {
		return nil, usage(cmd, err)
	}
	cfg := target.ReceiverConfig{Version: a.Version, DataDir: f.remoteDataDir, Reserve: int64(free), Late: true}
	if err := a.receiveTrees(&cfg, []string{tree}, f.remoteDataDir != "", true); err != nil {
		return nil, usage(cmd, err)
	}
	r := &route{explain: unexplained}
	r.dial = func(ctx context.Context) (io.ReadWriteCloser, error) {
		receiver, err := target.OpenReceiver(cfg)
		if err != nil {
			return nil, err
		}
		here, there := net.Pipe()
		served := make(chan error, 1)
		go func() { served <- receiver.Serve(ctx, there) }() // explain waits for it
		r.explain = func(err error) error {
			_ = here.Close()
			<-served // the push has the same error
			return errors.Join(err, receiver.Close())
		}
		return here, nil
	}
	return r, nil
}

// realPath resolves the links in a path, as far as it exists.
func realPath(path string) string {
	path, err := filepath.Abs(path)
	if err != nil {
		return path
	}
	rest := ""
	for dir := path; ; dir = filepath.Dir(dir) {
		if real, err := filepath.EvalSymlinks(dir); err == nil {
			return filepath.Join(real, rest)
		}
		if dir == filepath.Dir(dir) {
			return path
		}
		rest = filepath.Join(filepath.Base(dir), rest)
	}
}
