package syncer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/openfile"
)

// busyLooks is how many looks in a row must find a file busy before its closing is
// watched. Most files are closed long before.
const busyLooks = 8

// closeWatch informs the loop when a program closes a file that was busy. fsnotify does
// not report that. Without the watch, the loop looks again at growing intervals. Safe for
// concurrent use.
type closeWatch struct {
	s *Syncer

	mu      sync.Mutex
	inotify *os.File                   // nil: not running, or there is no instance left
	busy    map[manifest.Path]int      // looks in a row that found the file busy
	watched map[manifest.Path]struct{} // paths of watches
	watches map[uint32]manifest.Path   // paths by inotify's number of the watch
}

// watchedPause is how long the loop may leave a busy file alone while its closing is
// watched.
const watchedPause = time.Minute

// looked takes the results of looks. It gives busy files that are watched a long rest.
func (c *closeWatch) looked(results []loop.Observation) {
	var due []manifest.Path
	c.mu.Lock()
	for i, obs := range results {
		if obs.Result != loop.Busy || obs.Rest > 0 {
			delete(c.busy, obs.Path)
			continue
		}
		if _, watched := c.watched[obs.Path]; watched {
			results[i].Rest = c.pause(obs)
			continue
		}
		if c.busy[obs.Path]++; c.busy[obs.Path] >= busyLooks {
			due = append(due, obs.Path)
		}
	}
	c.mu.Unlock()
	for _, p := range due {
		c.watch(p)
	}
}

// pause returns how long a watched file may be left alone. A document can become complete without being closed.
func (c *closeWatch) pause(obs loop.Observation) time.Duration {
	if c.s.cfg.OpenDocuments && openfile.IsDocument(obs.Path, obs.Stamp.Size) {
		return openfile.Rest
	}
	return watchedPause
}

// stepped takes the results of steps. A busy step costs more than a look, so the closing
// of its file is watched at once.
func (c *closeWatch) stepped(results []loop.StepResult) {
	for _, r := range results {
		if r.Outcome == loop.StepBusy {
			c.watch(r.Path)
		}
	}
}

// watch waits for the closing of a file. It also asks for one more look, because the file
// may have been closed before the watch began.
func (c *closeWatch) watch(p manifest.Path) {
	c.mu.Lock()
	_, known := c.watched[p]
	known = known || c.inotify == nil
	c.mu.Unlock()
	if known || c.add(p) != nil {
		return
	}
	c.s.inbox.post(loop.WriterGone{Path: p})
}

func (c *closeWatch) add(p manifest.Path) error {
	g, done, err := c.s.tree.Root().Borrow()
	if err != nil {
		return err
	}
	defer done()
	f, err := g.FS.Open(p)
	if err != nil {
		return err
	}
	defer f.Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.inotify == nil {
		return os.ErrClosed
	}
	// IN_ATTRIB reports that another file has replaced this one.
	const events = unix.IN_CLOSE_WRITE | unix.IN_ATTRIB | unix.IN_MOVE_SELF | unix.IN_ONESHOT
	raw, err := c.inotify.SyscallConn()
	if err != nil {
		return err
	}
	failed := raw.Control(func(fd uintptr) {
		var n int
		if n, err = unix.InotifyAddWatch(int(fd), fmt.Sprintf("/proc/self/fd/%d", f.Fd()), events); err == nil {
			c.watched[p], c.watches[uint32(n)] = struct{}{}, p
		}
	})
	return errors.Join(err, failed)
}

// run reads events until ctx ends.
func (c *closeWatch) run(ctx context.Context) {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return // the watcher reports that limit
	}
	inotify := os.NewFile(uintptr(fd), "inotify")
	c.mu.Lock()
	c.inotify = inotify
	c.mu.Unlock()
	defer inotify.Close()
	defer context.AfterFunc(ctx, func() { _ = inotify.Close() })()
	buf := make([]byte, 64*unix.SizeofInotifyEvent)
	for {
		pulse.Idle(ctx)
		n, err := c.s.cfg.Host.ReadEvents(inotify, buf)
		pulse.Busy(ctx, pulse.Short)
		if err != nil {
			break
		}
		for b := buf[:n]; len(b) >= unix.SizeofInotifyEvent; b = b[unix.SizeofInotifyEvent:] { // such events have no names
			c.closed(binary.NativeEndian.Uint32(b))
		}
	}
	c.mu.Lock()
	c.inotify = nil
	c.mu.Unlock()
}

// closed handles the one event of a watch.
func (c *closeWatch) closed(watch uint32) {
	c.mu.Lock()
	p, known := c.watches[watch]
	delete(c.watches, watch)
	delete(c.watched, p)
	c.mu.Unlock()
	if known {
		c.s.inbox.post(loop.WriterGone{Path: p})
	}
}
