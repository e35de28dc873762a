package target_test

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/transport"
)

// memoryListener is a listener in memory, so that its connections follow virtual time.
type memoryListener struct {
	conns chan net.Conn
	ended context.Context
	end   context.CancelFunc
}

func (l *memoryListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.ended.Done():
		return nil, net.ErrClosed
	}
}

func (l *memoryListener) Close() error   { l.end(); return nil }
func (l *memoryListener) Addr() net.Addr { return &net.TCPAddr{} }

// hostConn is a connection from a host.
type hostConn struct {
	net.Conn
	host string
}

func (c hostConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.host), Port: 1} }

// listeningTarget is a target at a memoryListener.
type listeningTarget struct {
	*memoryListener
	t   *testing.T
	key target.Key
}

func listen(t *testing.T) *listeningTarget {
	dir := t.TempDir()
	key, err := target.LoadKey(dir)
	if err != nil {
		t.Fatal(err)
	}
	r, err := target.OpenReceiver(target.ReceiverConfig{
		DataDir: dir, Trees: []config.Tree{{Name: "t", Path: filepath.Join(t.TempDir(), "t")}},
		Secret: func(s []byte) []byte { return s }, Want: key.Token.Secret,
	})
	if err != nil {
		t.Fatal(err)
	}
	l := &listeningTarget{&memoryListener{conns: make(chan net.Conn)}, t, key}
	l.ended, l.end = context.WithCancel(context.Background())
	ctx, cancel := context.WithCancel(context.Background())
	served := make(chan error, 1)
	go func() { served <- r.Listen(ctx, l, key.Identity) }()
	t.Cleanup(func() {
		cancel()
		if err := errors.Join(<-served, r.Close()); err != nil {
			t.Error(err)
		}
	})
	return l
}

// connect opens a connection that has shown nothing yet.
func (l *listeningTarget) connect(host string) net.Conn {
	here, there := net.Pipe()
	l.t.Cleanup(func() { _ = here.Close() })
	l.conns <- hostConn{there, host}
	return here
}

// secure is connect with TLS.
func (l *listeningTarget) secure(host string) net.Conn {
	l.t.Helper()
	c, err := transport.TargetHandshake(l.t.Context(), l.connect(host), "memory", l.key.Token)
	if err != nil {
		l.t.Fatal(err)
	}
	return c
}

// push pushes an empty folder.
func (l *listeningTarget) push(host string) error {
	l.t.Helper()
	src, err := target.OpenFolder(l.t.TempDir(), "")
	if err != nil {
		l.t.Fatal(err)
	}
	defer src.Close()
	_, err = target.Push(l.t.Context(), l.secure(host), src, target.Options{Trees: []string{""}, Delete: target.DeleteHeld, Secret: l.key.Token.Secret})
	return err
}

// Connections without a token do not keep pushers out, however many they are and
// wherever they come from.
func TestUnauthenticatedConnsKeepNoPusherOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := listen(t)
		for range 40 {
			l.connect("192.0.2.1")
		}
		for range 40 {
			go func(c net.Conn) { _, _ = io.Copy(io.Discard, c) }(l.secure("192.0.2.2"))
		}
		for _, host := range []string{"192.0.2.2", "192.0.2.3"} {
			if err := l.push(host); err != nil {
				t.Errorf("a pusher at %s: %v", host, err)
			}
		}
	})
}

// A connection has ten seconds to show the token. Sending something now and then does
// not extend them.
func TestGreetingHasADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := listen(t)
		var writing sync.WaitGroup
		defer writing.Wait()
		for name, connect := range map[string]func(string) net.Conn{"silent": l.connect, "slow": l.secure} {
			c := connect("192.0.2.1")
			closed := make(chan time.Duration, 1)
			begun := time.Now()
			go func() { _, _ = io.Copy(io.Discard, c); closed <- time.Since(begun) }()
			if name == "slow" {
				writing.Go(func() { // a greeting of 255 bytes, one in each second
					for _, b := range append([]byte{1, 0, 0, 0, 255}, make([]byte, 255)...) {
						if _, err := c.Write([]byte{b}); err != nil {
							return
						}
						time.Sleep(time.Second)
					}
				})
			}
			if took := <-closed; took < 9*time.Second || took > 14*time.Second { // a refusal may take 3 seconds
				t.Errorf("a %s connection was closed after %s", name, took)
			}
		}
	})
}

// The key of a listening target survives a restart, and the token of another target is
// refused.
func TestListenTokens(t *testing.T) {
	dir := t.TempDir()
	key, err := target.LoadKey(dir)
	if err != nil {
		t.Fatal(err)
	}
	again, err := target.LoadKey(dir)
	if err != nil || again.Token.String() != key.Token.String() {
		t.Fatal("another token after a restart", err)
	}
	if st, err := os.Stat(filepath.Join(dir, "token")); err != nil || st.Mode().Perm() != 0o600 {
		t.Fatalf("the token's file: %v %v", st, err)
	}
	r, err := target.OpenReceiver(target.ReceiverConfig{
		DataDir: dir, Trees: []config.Tree{{Name: "t", Path: filepath.Join(t.TempDir(), "t")}},
		Secret: func(s []byte) []byte { return s }, Want: key.Token.Secret,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	src, err := target.OpenFolder(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer src.Close()
	for _, c := range []struct {
		secret []byte
		ok     bool
	}{{key.Token.Secret, true}, {nil, false}, {[]byte("another"), false}, {key.Token.Secret[:19], false}} {
		here, there := net.Pipe()
		served := make(chan error, 1)
		go func() { served <- r.Serve(context.Background(), there) }()
		_, err := target.Push(context.Background(), here, src, target.Options{Trees: []string{""}, Delete: target.DeleteHeld, Secret: c.secret})
		if served := <-served; (served == nil) != c.ok {
			t.Errorf("secret %x: the target returns %v", c.secret, served)
		}
		var no *target.RefusedError
		if c.ok && err != nil || !c.ok && (!errors.As(err, &no) || no.Code != target.CodeToken) {
			t.Errorf("secret %x: %v", c.secret, err)
		}
	}
}
