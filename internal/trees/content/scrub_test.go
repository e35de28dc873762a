package content

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/blob"
)

// A pass of the scrubber is spread over its time. It finds damage in content that is never read.
// Run ends at once when the node stops.
func TestScrubFindsDamageInItsTime(t *testing.T) {
	dir := t.TempDir()
	store, err := blob.Open(dir, blob.Options{SmallLimit: 1 << 10})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	ref, err := store.PutBytes(make([]byte, 3<<20)) // a loose blob is not read at the start
	if err != nil {
		t.Fatal(err)
	}
	if err := store.Flush(); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "loose", ref.Digest.String())
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	b[2<<20] ^= 1
	if err := os.WriteFile(file, b, 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		s := &Scrubber{Blobs: NewStore(store, &Dropped{}), Every: 10 * time.Minute, Logger: slog.New(slog.DiscardHandler)}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() { defer close(ended); _ = s.Run(ctx) }()
		time.Sleep(time.Second)
		if s.passes.Load() != 0 || !store.Has(ref.Digest) {
			t.Error("it was read in one go")
		}
		time.Sleep(2 * time.Minute)
		if s.passes.Load() != 1 || store.Has(ref.Digest) || store.Corrupt() != 1 {
			t.Errorf("%d passes, still here: %v", s.passes.Load(), store.Has(ref.Digest))
		}
		cancel()
		<-ended
	})
	select {
	case <-store.Hurt():
	default:
		t.Error("nobody was told")
	}
}
