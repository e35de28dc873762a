package blob

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/powercut"
	"github.com/gatesync/gatesync/manifest"
)

// powerCutter cuts the power at the nth operation of a store's disk. A new function in type disk
// does not compile here until it is added.
type powerCutter struct {
	power *powercut.Disk
	at, n int
	err   error
}

var errCut = errors.New("the power is gone")

func (c *powerCutter) step(op func() error) error {
	c.n++
	if c.n == c.at {
		c.err = c.power.Snapshot()
	}
	if c.at > 0 && c.n >= c.at {
		return errCut
	}
	var err error
	c.power.During(func() { err = op() })
	return err
}

func (c *powerCutter) disk() disk {
	real := realDisk()
	return disk{
		real.space,
		func(f *os.File, b []byte, off int64) (n int, err error) {
			err = c.step(func() error { n, err = real.write(f, b, off); return err })
			return n, err
		},
		func(f *os.File) error { return c.step(func() error { return real.sync(f) }) },
		func(f *os.File) error { return c.step(func() error { return real.syncfs(f) }) },
		func(p string) error { return c.step(func() error { return real.syncDir(p) }) },
		func(from, to string) error { return c.step(func() error { return real.rename(from, to) }) },
		func(p string) error { return c.step(func() error { return real.remove(p) }) },
	}
}

// TestPromise_NoLoss_PowerCutInTheStore cuts the power at the operations of a store that is
// filled, flushed and collected: at every third one, and with GATESYNC_LONG at each. All
// flushed blobs that are in use exist after that. Every blob for which Has reports true is
// complete, and the store accepts blobs again.
func TestPromise_NoLoss_PowerCutInTheStore(t *testing.T) {
	powercut.Need(t)
	stride := 3
	if os.Getenv("GATESYNC_LONG") != "" {
		stride = 1
	}
	for n, more := 1, true; more; n += stride {
		t.Run(fmt.Sprintf("operation %d", n), func(t *testing.T) {
			c := &powerCutter{power: powercut.New(t), at: n}
			w := &work{dir: filepath.Join(c.power.Path, "s"), keep: map[manifest.Digest]bool{}}
			err := w.live(t, c.disk())
			if c.err != nil {
				t.Fatal(c.err)
			}
			if more = c.n >= n; more {
				c.power.Cut()
			} else if err != nil {
				t.Fatal(err)
			}
			w.check(t)
		})
		if t.Failed() {
			return
		}
	}
}

// work is what the store does until the power is cut.
type work struct {
	dir          string
	all, flushed [][]byte
	keep         map[manifest.Digest]bool // the blobs in use; empty before the collection
}

func (w *work) live(t *testing.T, d disk) error {
	s, err := open(w.dir, small, d)
	if err != nil {
		return err
	}
	defer s.Close()
	for batch := range 4 {
		var now [][]byte
		if batch == 1 { // the first pack has records of both kinds
			if err := s.Compress(); err != nil {
				return err
			}
		}
		for i, size := range []int{300, 900, 5000, 700, 900, 9000} { // in packs and alone
			b := content(uint64(100*batch+i), size)
			if i%2 == 0 {
				b = text(uint64(100*batch+i), size)
			}
			w.all, now = append(w.all, b), append(now, b)
			if _, err := s.PutBytes(b); err != nil {
				return err
			}
		}
		if err := s.Flush(); err != nil {
			return err
		}
		w.flushed = append(w.flushed, now...)
	}
	for i, b := range w.flushed {
		w.keep[manifest.DigestOf(b)] = i%3 == 0
	}
	_, err = s.Collect(t.Context(), func(d manifest.Digest) bool { return w.keep[d] })
	return err
}

func (w *work) check(t *testing.T) {
	s := openAt(t, w.dir, small)
	for _, b := range w.flushed {
		if len(w.keep) == 0 || w.keep[manifest.DigestOf(b)] {
			mustHold(t, s, b)
		}
	}
	for _, b := range w.all {
		if s.Has(manifest.DigestOf(b)) {
			mustHold(t, s, b)
		}
		put(t, s, b)
		mustHold(t, s, b)
	}
	flush(t, s)
	closeStore(t, s)
}
