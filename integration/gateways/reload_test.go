package gateways

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
)

// reloader does what operators have a script for, because nginx and HAProxy read their
// files on command only: it waits for a change in a directory, lets the gateway check the files,
// and reloads it if they are right.
type reloader struct {
	mu      sync.Mutex
	refused []string // what the check said
}

// startReloader watches dir until the test ends.
func startReloader(t testing.TB, dir string, check []string, reload func()) *reloader {
	r := &reloader{}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for seen := ""; await.For(ctx, 10*time.Millisecond) == nil; {
			now := fingerprint(dir)
			if now == seen {
				continue
			}
			seen = now
			if out, err := exec.Command(check[0], check[1:]...).CombinedOutput(); err != nil {
				r.mu.Lock()
				r.refused = append(r.refused, strings.TrimSpace(string(out)))
				r.mu.Unlock()
				continue
			}
			reload()
		}
	}()
	t.Cleanup(func() { stop(); <-done })
	return r
}

// fingerprint changes with each file that is placed in dir or removed from it.
func fingerprint(dir string) string {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err.Error()
	}
	var s strings.Builder
	for _, e := range entries {
		if info, err := e.Info(); err == nil && !e.IsDir() {
			fmt.Fprintln(&s, e.Name(), info.Size(), info.ModTime().UnixNano())
		}
	}
	return s.String()
}
