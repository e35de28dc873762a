package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
)

// clientGap is the pause between two requests of the client that meets a wrong port.
const clientGap = 50 * time.Millisecond

// mistypePort measures for how long a client gets errors after a site's port was mistyped.
func mistypePort(l *trial) error {
	w := &webServer{trial: l, home: filepath.Join(l.sandbox.dir, "nginx"), address: l.addr()}
	backend, err := net.Listen("tcp", l.addr())
	if err != nil {
		return err
	}
	application := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(answer http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(answer, "app") // the client counts a failure
	})}
	defer application.Close()
	go application.Serve(backend) //nolint:errcheck // it ends with Close

	if err := w.startNginx(2); err != nil {
		return err
	}
	if err := w.startNode(cmp.Or(l.command...)); err != nil {
		return err
	}
	if err := w.passTo(backend.Addr().String()); err != nil {
		return err
	}
	if err := w.node.quiet("wait", "--timeout", "1m"); err != nil {
		return err
	}

	if err := w.countErrors("a wrong port, gatesync reloads", false); err != nil {
		return err
	}
	return w.countErrors("a wrong port, reloaded by hand", true)
}

// passTo sends site 1 to a backend.
func (w *webServer) passTo(backend string) error {
	text := fmt.Sprintf("server { listen %s; server_name site1.example; location / { proxy_pass http://%s; } }\n", w.address, backend)
	return os.WriteFile(w.home+"/conf/sites/1.conf", []byte(text), 0o644)
}

// countErrors notes how long it takes until a wrong port is taken back, and what a client gets meanwhile.
func (w *webServer) countErrors(row string, byHand bool) error {
	ctx, stop := context.WithCancel(w.ctx)
	defer stop()
	failures := make(chan []time.Time, 1)
	go func() { failures <- w.failuresUntil(ctx) }()

	s, err := w.measure(func() error { return w.loseWrongPort(byHand) })
	if err != nil {
		return err
	}

	stop()
	failed := <-failures
	s.Client = &clientErrors{Count: int64(len(failed))}
	if len(failed) > 0 {
		s.Client.Seconds = failed[len(failed)-1].Sub(failed[0]).Seconds()
	}
	w.note(row, s)
	return nil
}

// loseWrongPort mistypes the port, and returns when the edit is undone and the site works.
func (w *webServer) loseWrongPort(byHand bool) error {
	if err := w.passTo(w.addr()); err != nil {
		return err
	}
	if byHand {
		if _, err := w.runCmd(w.nginx("-s", "reload")); err != nil {
			return err
		}
	}

	if w.node.quiet("wait", "--timeout", "1m") == nil {
		return errors.New("the wrong port has passed")
	}
	if err := w.until("nginx serves the site", func() error { return w.serves(1, "app") }); err != nil {
		return err
	}
	return w.node.quiet("wait", "--timeout", "1m")
}

// failuresUntil is a client of site 1. It returns the times of its failed requests.
func (w *webServer) failuresUntil(ctx context.Context) (times []time.Time) {
	for await.For(ctx, clientGap) == nil {
		if w.serves(1, "app") != nil {
			times = append(times, time.Now())
		}
	}
	return times
}
