package target

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/transport"
	"github.com/gatesync/gatesync/transport/connset"
)

const (
	// greetingTimeout is how long a connection may take to show the token, from its first
	// moment on. Sending something does not extend it.
	greetingTimeout = 10 * time.Second
	// maxUnauthenticated bounds the connections that have not shown the token, and maxSessions
	// those that have.
	maxUnauthenticated = 32
	maxSessions        = 32
)

// Key identifies a listening target. It has a certificate and a token.
type Key struct {
	Identity *transport.Identity
	Token    transport.Token
}

// TokenFile returns the file with the token of a listening target.
func TokenFile(dataDir string) string { return filepath.Join(dataDir, "token") }

// LoadKey reads the key of a data directory, or creates it.
func LoadKey(dataDir string) (Key, error) {
	files := transport.FilesIn(filepath.Join(dataDir, "identity"))
	if _, err := os.Stat(files.Cert); errors.Is(err, fs.ErrNotExist) {
		if err := makeIdentity(files); err != nil {
			return Key{}, err
		}
	}
	id, err := transport.LoadIdentity(files)
	if err != nil {
		return Key{}, err
	}
	k := Key{Identity: id}
	file := TokenFile(dataDir)
	b, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		if k.Token, err = transport.NewToken(id.IssuerPEM()); err != nil {
			return k, err
		}
		return k, vfs.ReplaceFile(file, []byte(k.Token.String()+"\n"), 0o600)
	}
	if err == nil {
		k.Token, err = transport.ParseToken(string(b))
	}
	if err != nil {
		return k, fmt.Errorf("the target's token %s: %w; remove the file, and gatesync creates a new token", file, err)
	}
	return k, nil
}

// makeIdentity creates a CA for this target alone, and discards the key of the CA.
// Pushers check the fingerprint in the token.
func makeIdentity(files transport.Files) error {
	id := "target-" + transport.NewNonce()
	caPEM, caKey, err := transport.NewCA(id)
	if err != nil {
		return err
	}
	ca := transport.CA{ClusterID: id, Cert: caPEM, Key: caKey}
	cert, key, err := ca.Issue(cluster.NodeID(id), id, time.Now())
	if err != nil {
		return err
	}
	return transport.WriteIdentity(files, caPEM, cert, key)
}

// Listen serves connections to ln until ctx ends. It closes ln, ends all sessions and
// waits for them.
func (r *Receiver) Listen(ctx context.Context, ln net.Listener, id *transport.Identity) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = ln.Close() })()
	a := &acceptor{
		r: r, conf: transport.TargetServer(id),
		unauthenticated: connset.Set{Max: maxUnauthenticated}, sessions: make(chan struct{}, maxSessions),
	}
	var handlers sync.WaitGroup
	defer handlers.Wait()
	pause := func(err error) time.Duration {
		r.cfg.Log.Warn("cannot accept a connection", "err", err)
		return time.Second
	}
	return a.unauthenticated.Accept(ctx, ln, pause, func(raw net.Conn) {
		handlers.Go(func() { a.handle(ctx, raw) })
	})
}

// acceptor authenticates and serves the connections to a listening target.
type acceptor struct {
	r               *Receiver
	conf            *tls.Config
	unauthenticated connset.Set   // have not presented the token yet
	sessions        chan struct{} // one element for each
}

// handle serves one connection.
func (a *acceptor) handle(ctx context.Context, raw net.Conn) {
	defer a.unauthenticated.Remove(raw)
	logger := a.r.cfg.Log.With("from", raw.RemoteAddr().String())
	if err := raw.SetDeadline(time.Now().Add(greetingTimeout)); err != nil {
		_ = raw.Close()
		return
	}
	c := tls.Server(raw, a.conf)
	if err := c.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		logger.Debug("a connection was not from gatesync", "err", err)
		return
	}
	known, release := false, func() {}
	defer func() { release() }()
	notable := a.r.notable.Load()
	err := a.r.serve(ctx, c, func() error {
		if !a.unauthenticated.Remove(raw) {
			return net.ErrClosed
		}
		known = true
		select {
		case a.sessions <- struct{}{}:
			release = func() { <-a.sessions }
		default:
			return refused(CodeBusy, "%d pushes to this target are running; try again when one has ended", maxSessions)
		}
		return raw.SetDeadline(time.Time{})
	})
	switch {
	case err == nil && a.r.notable.Load() == notable:
		logger.Debug("compared")
	case err == nil:
		logger.Info("pushed")
	case known || errors.As(err, new(*RefusedError)):
		logger.Warn("a push has ended early", "err", err)
	default:
		logger.Debug("a connection presented no token", "err", err)
	}
}
