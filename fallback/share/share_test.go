package share

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/testbed/output"
	"github.com/gatesync/gatesync/internal/testbed/poll"
	"github.com/gatesync/gatesync/manifest"
)

// How nodes use a share together is tested in package fallback.

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func noMembers() map[cluster.NodeID]string { return nil }

// namedDir returns an empty directory that an operator has named as a share.
func namedDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, Marker), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	return dir
}

// startShare returns a share whose Run ends with the test.
func startShare(t *testing.T, c Config) *Share {
	t.Helper()
	l := DefaultLimits()
	l.CheckEvery, l.RetryEvery, l.ReadRetry, l.FreeReserve = 20*time.Millisecond, 5*time.Millisecond, 20*time.Millisecond, 0
	c.Cluster, c.Self, c.MemberNonces, c.Limits = "c-1", "n-a", noMembers, &l
	s := New(c)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := errors.Join(<-ended, s.Close()); err != nil {
			t.Error(err)
		}
	})
	return s
}

// A link in place of a parcel is not followed.
func TestLinkInAParcelsPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := namedDir(t)
		s := startShare(t, Config{Path: dir})
		poll.Until(t, "the share is open", func() bool { return s.Nonce() != "" })
		secret := []byte("outside of the share")
		outside := filepath.Join(t.TempDir(), "outside")
		ref := manifest.BlobRef{Digest: manifest.DigestOf(secret), Size: int64(len(secret))}
		if err := errors.Join(os.WriteFile(outside, secret, 0o644), os.Symlink(outside, filepath.Join(dir, "c-1", blobsDir, ref.Digest.String()))); err != nil {
			t.Fatal(err)
		}
		failed, unstored := s.Read(t.Context(), []manifest.BlobRef{ref}, func(manifest.Digest) bool { return true },
			func(manifest.BlobRef, io.Reader) error { t.Error("a link was followed"); return nil }, func() {})
		if failed == nil || unstored != nil {
			t.Errorf("failed %v, unstored %v", failed, unstored)
		}
	})
}

// An empty directory on the machine's own disk is what remains of an unmounted share,
// so it is refused.
func TestPrepare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		var not *NotShareError
		if err := Prepare(dir, allowAnyDirectory); !errors.As(err, &not) || !strings.Contains(err.Error(), "nothing is mounted") {
			t.Errorf("an empty local directory: %v", err)
		}
		if entries, err := os.ReadDir(dir); err != nil || len(entries) != 0 {
			t.Errorf("something was written there: %v %v", entries, err)
		}
		if err := Prepare(filepath.Join(dir, "no"), allowAnyDirectory); !errors.As(err, &not) {
			t.Errorf("no directory: %v", err)
		}
		marker := filepath.Join(dir, Marker)
		for _, c := range []struct{ text, want string }{
			{"", ""}, {`{"format":2}`, "upgrade"}, {"rubbish", "damaged"}, {`{"format":1}`, ""},
		} {
			if err := os.WriteFile(marker, []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := Prepare(dir, allowAnyDirectory); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("marker %q: %v", c.text, err)
			}
		}
	})
}

// Leftovers of dead nodes are removed at a certain age. Newer files stay.
func TestCollectsLeftovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := namedDir(t)
		blobs := filepath.Join(dir, "c-1", blobsDir)
		if err := os.MkdirAll(blobs, 0o700); err != nil {
			t.Fatal(err)
		}
		fi, err := os.Stat(blobs)
		if err != nil {
			t.Fatal(err)
		}
		now := fi.ModTime() // by the clock of the mount
		old := now.Add(-3 * time.Hour)
		for name, at := range map[string]time.Time{"aa": old, "bb.X.part": old, "cc": now} {
			file := filepath.Join(blobs, name)
			if err := errors.Join(os.WriteFile(file, []byte("x"), 0o600), os.Chtimes(file, at, at)); err != nil {
				t.Fatal(err)
			}
		}
		startShare(t, Config{Path: dir})
		poll.Until(t, "old leftovers are gone", func() bool {
			entries, err := os.ReadDir(blobs)
			return err == nil && len(entries) == 1 && entries[0].Name() == "cc"
		})
	})
}

func allowAnyDirectory(string) error { return nil }

// A share that becomes read-only is logged once, with the remedy, although each attempt
// fails at another file name.
func TestTurnsReadOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &output.Buffer{}
		var tries atomic.Int64
		s := startShare(t, Config{Path: namedDir(t), Logger: slog.New(slog.NewTextHandler(log, nil)), Before: func(op, _ string) error {
			if op != "register" {
				return nil
			}
			return &fs.PathError{Op: "openat", Path: fmt.Sprintf("nodes/n-a.%d.part", tries.Add(1)), Err: unix.EROFS}
		}})
		poll.Until(t, "it was tried often", func() bool { return tries.Load() > 20 })
		if why := s.Status().Unusable; !strings.Contains(why, "export and mount it writable") {
			t.Errorf("status says %q", why)
		}
		said := log.String()
		if n := strings.Count(said, "cannot be used"); n != 1 || !strings.Contains(said, "export and mount it writable") {
			t.Errorf("it was named %d times:\n%s", n, said)
		}
	})
}
