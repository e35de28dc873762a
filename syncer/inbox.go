package syncer

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// hintChunk is the largest number of hints in one Handle call. It keeps the scan
// of a large tree from delaying all other events.
const hintChunk = 1024

// inbox receives the events of all goroutines of the executor. The loop's
// goroutine takes them from it. Posting never blocks. A repeated hint needs no
// memory, and every other event answers work that the loop has asked for. So
// running work limits the size of the inbox. Safe for concurrent use.
type inbox struct {
	mu       sync.Mutex
	hints    map[manifest.Path]bool      // true: this machine's file events reported the path
	hinted   []manifest.Path             // the same paths as they came, which is mostly in path order
	written  map[manifest.Path]bool      // the hints of write events
	sweepAt  time.Time                   // of newDirs
	newDirs  map[manifest.Path]time.Time // directories that have just appeared: what a scan finds in them appeared, too
	location loop.LocationChanged
	events   []loop.Event
	calls    []func(*loop.Loop)
	ready    await.Signal // has a token while the inbox is not empty
}

func newInbox() *inbox {
	return &inbox{
		hints: map[manifest.Path]bool{}, newDirs: map[manifest.Path]time.Time{},
		location: loop.LocationChanged{Unknown: true}, ready: await.NewSignal(),
	}
}

// hint posts Hinted, merged with the waiting hints.
func (b *inbox) hint(paths ...manifest.Path) {
	if len(paths) == 0 {
		return
	}
	b.mu.Lock()
	for _, p := range paths {
		b.addHint(p, b.inNewDir(p))
	}
	b.mu.Unlock()
	b.ready.Send()
}

func (b *inbox) addHint(p manifest.Path, witnessed bool) {
	was, known := b.hints[p]
	if !known {
		b.hinted = append(b.hinted, p)
	}
	b.hints[p] = was || witnessed
}

// newDirWindow is the time after the appearance of a directory in which files
// that a scan finds in it count as created together with it.
const newDirWindow = 30 * time.Second

// hintWitnessed posts hints from this machine's file events. For newDirWindow,
// everything below dirs counts as witnessed, too.
func (b *inbox) hintWitnessed(paths, dirs []manifest.Path) {
	b.mu.Lock()
	for _, p := range paths {
		b.addHint(p, true)
	}
	now := time.Now()
	if now.After(b.sweepAt) {
		maps.DeleteFunc(b.newDirs, func(_ manifest.Path, at time.Time) bool { return now.Sub(at) > newDirWindow })
		b.sweepAt = now.Add(newDirWindow)
	}
	for _, d := range dirs {
		b.newDirs[d] = now
	}
	b.mu.Unlock()
	b.ready.Send()
}

// markWritten notes a write event for the next hint of its path. A copy that keeps the mtime leaves no other trace of its write.
func (b *inbox) markWritten(p manifest.Path) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.written == nil {
		b.written = map[manifest.Path]bool{}
	}
	b.written[p] = true
}

// forgetNewDirs forgets the directories that appeared in an earlier root.
func (b *inbox) forgetNewDirs() {
	b.mu.Lock()
	defer b.mu.Unlock()
	clear(b.newDirs)
}

func (b *inbox) inNewDir(p manifest.Path) bool {
	for d := p; len(b.newDirs) > 0 && d != ""; d = d.Dir() {
		if at, ok := b.newDirs[d]; ok && time.Since(at) <= newDirWindow {
			return true
		}
	}
	return false
}

// postLocation posts where the tree is, if that is news.
func (b *inbox) postLocation(p loop.LocationChanged) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if p != b.location {
		b.location = p
		b.events = append(b.events, p)
		b.ready.Send()
	}
}

// post adds an event. It merges consecutive answers of one kind into one event,
// so that the loop decides about them together.
func (b *inbox) post(ev loop.Event) {
	b.mu.Lock()
	defer b.ready.Send()
	defer b.mu.Unlock()
	if n := len(b.events); n > 0 {
		switch last := b.events[n-1].(type) {
		case rootEvent:
			if both, ok := last.merge(ev); ok {
				b.events[n-1] = both
				return
			}
		case loop.Fetched:
			if ev, ok := ev.(loop.Fetched); ok {
				last.Have = append(last.Have, ev.Have...)
				last.Failed = append(last.Failed, ev.Failed...)
				last.Why = cmp.Or(last.Why, ev.Why)
				b.events[n-1] = last
				return
			}
		}
	}
	b.events = append(b.events, ev)
}

// call makes the loop's goroutine run fn between two events.
func (b *inbox) call(fn func(*loop.Loop)) {
	b.mu.Lock()
	b.calls = append(b.calls, fn)
	b.mu.Unlock()
	b.ready.Send()
}

// take returns and removes everything. Hints come first, because other events
// (Scanned above all) imply that the loop has them.
func (b *inbox) take() ([]loop.Event, []func(*loop.Loop)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var out []loop.Event
	for chunk := range slices.Chunk(b.hinted, hintChunk) {
		var seen, others loop.Hinted
		seen.Witnessed = true
		for _, p := range chunk {
			to := &others
			if b.hints[p] {
				to = &seen
			}
			to.Paths = append(to.Paths, p)
			if b.written[p] {
				to.Written = append(to.Written, p)
				delete(b.written, p)
			}
		}
		for _, h := range []loop.Hinted{seen, others} {
			if len(h.Paths) > 0 {
				out = append(out, h)
			}
		}
	}
	if len(b.hinted) > 0 { // a map keeps its memory when it becomes empty
		b.hints, b.hinted = map[manifest.Path]bool{}, nil
	}
	if len(b.written) == 0 {
		b.written = nil
	}
	out = append(out, b.events...)
	calls := b.calls
	b.events, b.calls = nil, nil
	return out, calls
}
