package nfs

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/fsnotify/fsnotify"
)

// These benchmarks measure a shared mount (`make bench-nfs`). One slow processor of a guest
// runs the server and all nodes. So compare the figures with each other, but not with other
// machines.

// BenchmarkPropagation measures the time from a write until the other daemons have verified
// the digest through their own mounts, and until a local program that uses inotify gets an
// event (nudge).
func BenchmarkPropagation(tb *testing.B) {
	b := newBed(tb)
	for _, f := range []flavour{v4hard, v3hard} {
		tb.Run(f.name, func(tb *testing.B) {
			b.in(tb)
			c := b.direct(f, layout{on: 3, flags: ",nudge=true"})
			mounts := c.mounts
			watcher, err := fsnotify.NewWatcher()
			b.check(err)
			defer watcher.Close()
			var read, verified, nudged []time.Duration
			for i := range 20 {
				name := fmt.Sprintf("p%d.xml", i%4)
				text := sealed(fmt.Sprint("propagation ", i))
				if i == 4 { // all four files exist now, so the writes are changes
					b.check(watcher.Add(mounts[1].path))
				}
				before := c.nodes[0].revision()
				start := time.Now()
				b.check(write(mounts[0].path, name, text))
				read = append(read, eventually(tb, 60*time.Second, "the others read it", func() error {
					return errors.Join(checkFile(mounts[1].path, name, text), checkFile(mounts[2].path, name, text))
				}))
				eventually(tb, 60*time.Second, "the others have verified it", func() error {
					for _, n := range c.nodes[1:] {
						if s, err := n.status(); err != nil || s.Trees[0].Applied <= before {
							return fmt.Errorf("%s: %+v %w", n.name, s.Trees, err)
						}
					}
					return nil
				})
				verified = append(verified, time.Since(start))
				if i < 4 {
					continue
				}
				for woken := false; !woken; {
					select {
					case ev := <-watcher.Events:
						woken = filepath.Base(ev.Name) == name
					case <-time.After(30 * time.Second):
						tb.Fatalf("no event about %s on %s", name, c.nodes[1].name)
					}
				}
				nudged = append(nudged, time.Since(start))
			}
			tb.Logf("%s: a write is read by the others after %v, verified by their daemons after %v (most %v), an inotify user there woken after %v (most %v)",
				f.name, median(read), median(verified), slices.Max(verified), median(nudged), slices.Max(nudged))
		})
	}
}

func median(all []time.Duration) time.Duration {
	slices.Sort(all)
	return all[len(all)/2].Round(time.Millisecond)
}

// BenchmarkTakeover kills or disconnects the steward. It measures the time until another one
// is named, and until that one has materialized a change from another node.
func BenchmarkTakeover(tb *testing.B) {
	b := newBed(tb)
	c := b.direct(v4hard, layout{on: 3})
	var killed []time.Duration
	for range 3 {
		old, _ := c.steward()
		start := time.Now()
		old.kill()
		c.steward()
		killed = append(killed, time.Since(start))
		old.start()
		c.steward()
	}
	tb.Logf("killed: another steward after %v", killed)
}

// BenchmarkIdle counts the calls of each node to the server while nothing changes, with two
// and with three nodes on the mount.
func BenchmarkIdle(tb *testing.B) {
	files, long := size(5000, 20_000), 2*time.Minute
	b := newBed(tb)
	for _, f := range []flavour{v4hard, v3hard} {
		tb.Run(f.name, func(tb *testing.B) {
			b.in(tb)
			start := time.Now()
			d := b.direct(f, layout{on: 3, files: files})
			eventually(tb, 30*time.Minute, "all files are known", func() error {
				for _, n := range d.nodes {
					if at, err := n.place(); err != nil || at.Files < files || at.Pending > 0 {
						return fmt.Errorf("%s: %+v %w", n.name, at, err)
					}
				}
				return nil
			})
			tb.Logf("%s: %d files that stood there are committed, and all nodes have read them, after %v", f.name, files, time.Since(start).Round(time.Second))
			d.idle(long)
			d.nodes[2].term(10 * time.Second)
			d.mounts, d.nodes = d.mounts[:2], d.nodes[:2]
			d.idle(long)
		})
	}
}

// idle reports the calls of the nodes to the server in a time without changes.
func (d *direct) idle(long time.Duration) {
	t := d.b.t
	t.Helper()
	steward, _ := d.steward()
	// In the minutes after files were read, an NFSv4 client returns its delegations one by one. The
	// kernel makes these calls, and they end.
	returned := -1
	eventually(t, 10*time.Minute, "delegations are given back", func() error {
		was := returned
		returned = 0
		for _, m := range d.mounts {
			returned += m.calls()["DELEGRETURN"]
		}
		if returned != was {
			time.Sleep(10 * time.Second) // shows whether more are returned in this time
			return fmt.Errorf("%d, %d before", returned, was)
		}
		return nil
	})
	tell := func(what string, per float64, during func()) {
		var before []map[string]int
		for _, m := range d.mounts {
			before = append(before, m.calls())
		}
		during()
		for i, m := range d.mounts {
			who, all := d.nodes[i].name, 0
			if d.nodes[i] == steward {
				who += " (the steward)"
			}
			calls := m.calls()
			for op, n := range calls {
				calls[op] = n - before[i][op]
				all += calls[op]
			}
			maps.DeleteFunc(calls, func(_ string, n int) bool { return n == 0 })
			t.Logf("%s, %d nodes, %s: %s makes %.0f calls: %v", m.flavour.name, len(d.mounts), what, who, float64(all)/per, calls)
		}
	}
	tell(fmt.Sprintf("a minute of %v in which nothing happens", long), long.Minutes(), func() { time.Sleep(long) })
	var took time.Duration
	tell("one complete scan", 1, func() {
		begun := time.Now()
		steward.must("wait", "--timeout", "4m")
		took = time.Since(begun)
	})
	t.Logf("%s: the scan took %v; the pause before the next one is a minute, or 200 times as long", d.mounts[0].flavour.name, took.Round(time.Millisecond))
}
