package transfer

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"
	"time"
)

// Both ends run in this process, so that the race detector sees them.
func TestCopyInEachDirection(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, way := range []string{"local", "push", "pull"} {
		src, dst, data := t.TempDir(), t.TempDir(), t.TempDir()
		host := Host{DataDir: func(string) string { return data }, CacheFile: func(string) string { return "" }}
		o := Options{Sources: []string{src + "/"}, Destination: dst, Pull: way == "pull", Recursive: true, Limit: 1 << 40, Timeout: time.Hour}
		run := func() (err error) {
			if way == "local" {
				_, err = Local(t.Context(), o, host, func(Event) {})
				return err
			}
			here, there := net.Pipe()
			served := make(chan error)
			go func() { served <- Serve(t.Context(), there, host) }()
			_, err = Remote(t.Context(), here, o, host, func(Event) {})
			return errors.Join(err, <-served)
		}
		content := make([]byte, 3*pieceSize)
		_, _ = rand.Read(content) // it never fails
		for round := range 2 {
			for i := range 10 {
				must(os.WriteFile(fmt.Sprint(src, "/", i), content[round:len(content)>>i], 0o600))
			}
			must(run())
			for i := range 10 {
				if got, err := os.ReadFile(fmt.Sprint(dst, "/", i)); !bytes.Equal(got, content[round:len(content)>>i]) {
					t.Errorf("%s, round %d: file %d differs: %v", way, round, i, err)
				}
			}
		}
		o.Destination += "/0"
		if err := run(); err == nil || WithCode(0, err).Code != ExitSelection {
			t.Errorf("%s to a file: %v", way, err)
		}
	}
}

func TestOlderHostIsRefused(t *testing.T) {
	here, there := net.Pipe()
	go func() {
		_, _ = io.WriteString(there, greeting+"\x01")
		_ = there.Close()
	}()
	if _, err := Remote(t.Context(), here, Options{}, Host{}, nil); err == nil || WithCode(0, err).Code != ExitProtocol {
		t.Error(err)
	}
}
