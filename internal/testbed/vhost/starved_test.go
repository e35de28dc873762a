package vhost

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"
)

func TestTheWaitsOfAllThreadsAreAdded(t *testing.T) {
	const running = 300 // their names need several reads
	threads := t.TempDir()
	for id := range running {
		thread := filepath.Join(threads, strconv.Itoa(id))
		if err := os.Mkdir(thread, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(thread, "schedstat"), []byte("9000000 2000000 7\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(filepath.Join(threads, "ended"), 0o700); err != nil {
		t.Fatal(err)
	}

	if got, want := waitedForProcessor(threads), running*2*time.Millisecond; got != want {
		t.Errorf("the threads have waited for %s, want %s", got, want)
	}
}

func TestNoWaitCountsIfTheKernelListsNoThreads(t *testing.T) {
	if got := waitedForProcessor(filepath.Join(t.TempDir(), "missing")); got != 0 {
		t.Errorf("the threads have waited for %s, want 0", got)
	}
}
