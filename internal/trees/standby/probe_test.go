package standby

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/vfs"
)

func TestHealthOfASample(t *testing.T) {
	on := func(id int, fsType string, ino uint64, names ...string) sample {
		return sample{DirProbe: vfs.DirProbe{Mount: vfs.Mount{ID: id, Type: fsType}, Identity: vfs.DirIdentity{Ino: ino}, Names: names}}
	}
	known, files := on(1, "nfs4", 7, "api"), TreeFacts{HasFiles: true}
	for name, c := range map[string]struct {
		sample      sample
		tree        TreeFacts
		inUse, left Health
	}{
		"as before":            {known, files, Healthy, Healthy},
		"stale handle":         {sample{err: unix.ESTALE}, files, Unreachable, Unreachable},
		"root swapped":         {on(1, "nfs4", 8, "api"), files, Healthy, Healthy},
		"mounted again":        {on(2, "nfs4", 7, "api"), files, Healthy, Healthy},
		"another export":       {on(2, "nfs4", 8, "api"), files, Unmounted, Healthy},
		"bare mount point":     {on(2, "ext4", 7, "junk"), files, Unmounted, Unmounted},
		"automount has failed": {on(2, "autofs", 7), files, Unmounted, Unmounted},
		"emptied":              {on(1, "nfs4", 7, ".gatesync", "lost+found"), files, Empty, Empty},
		"tree without files":   {on(1, "nfs4", 7), TreeFacts{}, Healthy, Empty},
		"during a deployment":  {on(1, "nfs4", 7), TreeFacts{HasFiles: true, Deploying: true}, Healthy, Empty},
		"from a backup":        {on(1, "nfs4", 8, "api"), TreeFacts{HasFiles: true, Rejected: true}, Replaced, Healthy},
	} {
		if inUse, left := c.sample.inUse(known, c.tree), c.sample.left(true); inUse != c.inUse || left != c.left {
			t.Errorf("%s: in use: %s; left: %s", name, inUse, left)
		}
	}
}

func TestMissingDirectoryIsEmpty(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "mount", "server")
	p := newProber(dir)
	if got := p.probe().inUse(sample{}, TreeFacts{}); got != Empty {
		t.Errorf("missing: %s", got)
	}
	if err := os.MkdirAll(filepath.Join(dir, "api"), 0o755); err != nil {
		t.Fatal(err)
	}
	if got := p.probe().inUse(sample{}, TreeFacts{HasFiles: true}); got != Healthy {
		t.Errorf("with a file: %s", got)
	}
}

func TestHungMountCostsOneProbeAndALateAnswerCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, answer := newProber(t.TempDir()), make(chan struct{})
		var calls atomic.Int32
		p.gate.Before(func(string, string) error { calls.Add(1); <-answer; return nil })
		for range 20 {
			if p.probe().err == nil {
				t.Error("a hung mount has answered")
			}
		}
		close(answer)
		synctest.Wait()
		if s := p.probe(); s.err != nil || calls.Load() != 1 {
			t.Errorf("after %d calls: %v", calls.Load(), s.err)
		}
	})
}
