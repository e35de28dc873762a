package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A node may watch only 64 directories, and its tree has hundreds. It still finds all changes,
// a few seconds later, and says why.
func TestPromise_Converge_FewWatches(t *testing.T) {
	t.Parallel()
	const script = `echo 64 > /proc/sys/user/max_inotify_watches && exec "$0" "$@"`
	enter := []string{"unshare", "--user", "--map-root-user", "sh", "-c", script}
	if _, err := sh(append(enter, "true")...); err != nil {
		t.Skipf("needs user namespaces (util-linux, and a kernel that allows them): %v", err)
	}
	c := emptyCluster(t)
	c.place = func(n *node) {
		if len(c.nodes) == 2 { // the third node
			n.enter = enter
		}
	}
	c.boot(3)
	a, few := c.nodes[0], c.nodes[2]
	dirs := size(200, 2000)
	want := map[string]string{}
	for i := range dirs {
		path := fmt.Sprintf("apis/%d/%d/api.xml", i%10, i)
		want[path] = fmt.Sprintf("edited %d\n", i)
		write(t, a.tree, path, fmt.Sprintf("file %d\n", i))
	}
	c.waitEqual(time.Minute)
	s, err := few.status()
	if err != nil {
		t.Fatal(err)
	}
	if tree := s.Trees[0]; tree.Watched > 64 {
		t.Errorf("%d directories are watched, notices %q", tree.Watched, tree.Notices)
	}
	few.waitForStatus(30*time.Second, "fs.inotify.max_user_watches")
	for path, text := range want {
		write(t, few.tree, path, text)
	}
	start := time.Now()
	eventually(t, 30*time.Second, "all edits in directories that are not watched reach the others", func() error {
		for path, text := range want {
			if err := checkFile(a.tree, path, text); err != nil {
				return err
			}
		}
		return nil
	})
	t.Logf("%d edits, 64 watches: all stood on another node after %v", dirs, time.Since(start).Round(time.Millisecond))
	c.waitEqual(30 * time.Second)
}

// All files of a large tree are touched while the daemon is paused, which makes more events
// than the kernel keeps. Only the few real edits become revisions, within limits for time and
// memory.
func TestPromise_Converge_AllTouchedAtOnce(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	a, b := c.nodes[0], c.nodes[1]
	const perDir = 200
	// patience only ends what hangs. The real time is logged. It depends on what else the
	// machine does.
	const patience = 8 * time.Minute
	files := size(17_000, 100_000) // the kernel keeps 16,384 events
	path := func(i int) string { return fmt.Sprintf("t%d/%d.xml", i/perDir, i) }
	for i := range files {
		write(t, a.tree, path(i), fmt.Sprintf("<api id=%d/>\n", i))
	}
	start := time.Now()
	c.waitEqual(patience)
	t.Logf("%d files stood everywhere after %v", files, time.Since(start).Round(time.Millisecond))
	was, before := revision(t, a), peakMemory(t, a)

	signal(t, a, syscall.SIGSTOP)
	now := time.Now()
	for i := range files {
		if err := os.Chtimes(filepath.Join(a.tree, path(i)), now, now); err != nil {
			t.Fatal(err)
		}
	}
	const edits = 20
	for i := range edits {
		write(t, a.tree, path(i*perDir), fmt.Sprintf("edited %d\n", i))
	}
	signal(t, a, syscall.SIGCONT)
	start = time.Now()
	eventually(t, patience, "the edits among the touched files reach the others", func() error {
		for i := range edits {
			if err := checkFile(b.tree, path(i*perDir), fmt.Sprintf("edited %d\n", i)); err != nil {
				return err
			}
		}
		return nil
	})
	took := time.Since(start)
	c.waitEqual(patience)
	s, err := a.status()
	if err != nil {
		t.Fatal(err)
	}
	queue, err := os.ReadFile("/proc/sys/fs/inotify/max_queued_events")
	if kept, err2 := strconv.Atoi(strings.TrimSpace(string(queue))); errors.Join(err, err2) != nil || kept > files {
		t.Logf("this kernel keeps %s events, %v: nothing overflows", queue, err)
	} else if s.Trees[0].Overflows == 0 {
		t.Errorf("status tells of no overflow after %d events: %+v", files, s.Trees[0])
	}
	if now := revision(t, a); now > was+edits {
		t.Errorf("touching made revisions: %d before, %d after %d edits", was, now, edits)
	}
	after := peakMemory(t, a)
	t.Logf("touched at once: edits stood elsewhere after %v, all was settled after %v; peak memory %d MB before, %d MB after",
		took.Round(time.Millisecond), time.Since(start).Round(time.Millisecond), before>>20, after>>20)
	// Measured: 97 to 101 MB for 17,000 files, and 410 to 450 MB for 100,000. Of the latter, 270 to
	// 297 MB were in use before the touch. The peak includes garbage that is not collected yet.
	// That can be as much as the memory in use, and more if other processes use the processors.
	if limit := int64(64<<20 + 6_000*files); after > limit {
		t.Errorf("peak memory is %d MB, the limit for %d files is %d MB", after>>20, files, limit>>20)
	}
}

// peakMemory returns the highest resident memory of a node's daemon in bytes.
func peakMemory(t *testing.T, n *node) int64 {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.daemon.Pid()))
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile(`VmHWM:\s+(\d+) kB`).FindSubmatch(b)
	if m == nil {
		t.Fatalf("no VmHWM in %s", b)
	}
	kb, err := strconv.ParseInt(string(m[1]), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return kb << 10
}
