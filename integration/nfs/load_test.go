package nfs

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
)

// load simulates gateways while faults happen. On each node, one writes files under the node's
// name, and one reads the files of the others. It checks these results:
//
//   - All nodes have the last content that was written without an error. After a fault,
//     failed writes are repeated, as their author would do.
//   - No file disappears and the log has no deletions, because the gateways remove nothing.
//     There are no conflicts either, because only one node writes each path.
//   - A file that was renamed into place is always whole.
type load struct {
	c    *cluster
	stop context.CancelFunc
	ends sync.WaitGroup
	gate sync.RWMutex // writers hold it shared while they write

	mu     sync.Mutex
	want   map[string]string // path → content that was written last
	failed map[string]*node  // paths whose last write has failed → by whom
	why    error             // of the last failed write
	wrong  []error           // missing and torn files that readers saw
	counts map[string]int    // what happened, for the log
	free   map[*node]bool    // nodes whose tree may be gone, or empty, now
	rests  map[*node]bool    // nodes whose gateways write nothing now
}

const loadFiles = 6

// startLoad starts the gateways. They end with the test or subtest.
func (c *cluster) startLoad() *load {
	ctx, cancel := context.WithCancel(context.Background())
	l := &load{c: c, stop: cancel, want: map[string]string{}, failed: map[string]*node{}, counts: map[string]int{}, free: map[*node]bool{}, rests: map[*node]bool{}}
	for _, n := range c.nodes {
		l.ends.Go(func() { l.writer(ctx, n) })
		l.ends.Go(func() { l.reader(ctx, n) })
	}
	c.b.t.Cleanup(l.end)
	return l
}

// end stops the gateways. It may be called more than once.
func (l *load) end() {
	l.stop()
	if err := within(20*time.Second, func() error { l.ends.Wait(); return nil }); err != nil {
		l.c.b.t.Logf("gateways at the end of the test: %v", err)
	}
}

func (l *load) writer(ctx context.Context, n *node) {
	for i := 0; await.For(ctx, time.Duration(100+rand.IntN(300))*time.Millisecond) == nil; i++ {
		path := fmt.Sprintf("%s/%s/%d.xml", n.name, []string{"plain", "moved"}[i%2], rand.IntN(loadFiles))
		text := sealed(fmt.Sprintf("%s, write %d", n.name, i))
		l.gate.RLock()
		if !l.resting(n) {
			l.put(n, path, text, i%2 == 1, false)
		}
		l.gate.RUnlock()
	}
}

// put writes a file in place, or writes a new file and renames it. Writes to the path of a
// missing mount do not count, unless the mount is certainly back.
func (l *load) put(n *node, path, text string, move, back bool) {
	to := path
	if move {
		to = path + ".tmp"
	}
	err := write(n.tree, to, text)
	if err == nil && move {
		err = os.Rename(filepath.Join(n.tree, to), filepath.Join(n.tree, path))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil || l.free[n] && !back {
		l.failed[path], l.why = n, err
		l.counts[n.name+" failed writes"]++
		return
	}
	delete(l.failed, path)
	l.want[path] = text
	l.counts[n.name+" writes"]++
}

func (l *load) reader(ctx context.Context, n *node) {
	seen := map[string]bool{}
	for await.For(ctx, time.Duration(20+rand.IntN(80))*time.Millisecond) == nil {
		from := l.c.nodes[rand.IntN(len(l.c.nodes))]
		if from == n {
			continue
		}
		path := fmt.Sprintf("%s/moved/%d.xml", from.name, rand.IntN(loadFiles))
		b, err := os.ReadFile(filepath.Join(n.tree, path))
		l.mu.Lock()
		switch {
		case err == nil && !whole(b):
			l.wrong = append(l.wrong, fmt.Errorf("%s: %s was seen on %s with %d bytes that nobody wrote", time.Now().Format(time.TimeOnly), path, n.name, len(b)))
		case err == nil:
			seen[path] = true
			l.counts[n.name+" reads"]++
		case errors.Is(err, fs.ErrNotExist) && seen[path] && !l.free[n]:
			l.wrong = append(l.wrong, fmt.Errorf("%s: %s was gone on %s for a moment", time.Now().Format(time.TimeOnly), path, n.name))
		case !errors.Is(err, fs.ErrNotExist):
			l.counts[n.name+" failed reads"]++
		}
		l.mu.Unlock()
	}
}

// mayMiss records whether a node's tree may be unreachable. Then it is no fault of gatesync if
// the gateway misses files or writes to the empty path.
func (l *load) mayMiss(n *node, may bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.free[n] = may
}

// rest pauses the writers of some nodes, or continues them.
func (l *load) rest(rests bool, nodes ...*node) {
	l.gate.Lock() // waits until the current writes have ended
	defer l.gate.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, n := range nodes {
		l.rests[n] = rests
	}
}

func (l *load) resting(n *node) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.rests[n]
}

// check stops the writers and checks the result. All faults must have ended. Before the
// writers continue, it calls quiet.
func (l *load) check(limit time.Duration, quiet func()) {
	t := l.c.b.t
	t.Helper()
	eventually(t, limit, "the gateways' writes end", func() error {
		if !l.gate.TryLock() {
			return errHangs
		}
		return nil
	})
	defer l.gate.Unlock()
	l.mu.Lock()
	failed := l.failed
	l.failed = map[string]*node{}
	l.mu.Unlock()
	for path, n := range failed {
		// A mount may need a little longer, because NFSv4 has a grace period.
		eventually(t, limit, path+" is written again", func() error {
			if l.put(n, path, sealed("again "+path), true, true); l.failed[path] != nil {
				clearWriteError(filepath.Join(n.tree, path+".tmp"))
				return fmt.Errorf("nothing is broken any more: %w", l.why)
			}
			return nil
		})
	}
	tree := l.c.waitEqual(limit)
	l.c.content(60 * time.Second)
	quiet()
	l.mu.Lock()
	defer l.mu.Unlock()
	t.Logf("%v", l.counts)
	clear(l.counts)
	for _, err := range l.wrong {
		t.Error(err)
	}
	l.wrong = nil
	for path, text := range l.want {
		if sum := fmt.Sprintf("%x", sha256.Sum256([]byte(text))); !strings.HasSuffix(tree[path], sum) {
			t.Errorf("%s is %q everywhere, the last write was %.50q (%s)", path, tree[path], text, sum)
		}
	}
}

// clearWriteError makes a file writable again after the server has refused its pages. Linux's NFS
// client repeats that error whenever a writer closes the file, until fsync has reported it.
func clearWriteError(file string) {
	if f, err := os.Open(file); err == nil {
		_ = f.Sync() // returns the old error
		_ = f.Close()
	}
}

// sealed returns content whose last line is the digest of the rest, so that a reader can
// check that it is whole.
func sealed(what string) string {
	var s strings.Builder
	for i := range 2 + rand.IntN(200) {
		fmt.Fprintf(&s, "<!-- %s, line %d -->\n", what, i)
	}
	sum := sha256.Sum256([]byte(s.String()))
	return s.String() + hex.EncodeToString(sum[:]) + "\n"
}

func whole(b []byte) bool {
	const tail = 2*sha256.Size + 1
	if len(b) < tail {
		return false
	}
	sum := sha256.Sum256(b[:len(b)-tail])
	return string(b[len(b)-tail:]) == hex.EncodeToString(sum[:])+"\n"
}
