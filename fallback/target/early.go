package target

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// earlyReader is a Source that can be read while the target starts and lets the source in. Over
// ssh that takes longer than to look at thousands of files.
type earlyReader interface {
	beginEarly(ctx context.Context)
	// endEarly waits for the end of what beginEarly has begun. The context can end it.
	endEarly() *earlyRead
	// changedEarly waits only for the first look, and reports whether that has found a change.
	changedEarly() bool
}

// earlyRead is what a folder contained when the push began.
type earlyRead struct {
	looked  chan struct{} // closed when changed is set
	changed bool

	done  chan struct{}
	ended time.Time

	tree  *manifest.Manifest // nil: nothing has changed since the last push
	lines []Line
	err   error
}

// earlyFor is how long it is of use. A person may have to type a password first, and files that
// are written meanwhile would have to wait for the next push.
const earlyFor = 5 * time.Second

// beginEarly implements earlyReader.
func (f *Folder) beginEarly(ctx context.Context) {
	e := &earlyRead{looked: make(chan struct{}), done: make(chan struct{})}
	f.early = e
	go func() { // ends with endEarly
		defer close(e.done)
		defer func() { e.ended = time.Now() }()
		_, same := f.lookUnchanged(ctx)
		e.changed = !same
		close(e.looked)
		if e.changed {
			e.tree, e.lines, e.err = f.read(ctx)
		}
	}()
}

// changedEarly implements earlyReader.
func (f *Folder) changedEarly() bool {
	if f.early == nil {
		return false
	}
	<-f.early.looked
	return f.early.changed
}

// endEarly implements earlyReader. It returns nil if nothing was begun, or if that is too old.
func (f *Folder) endEarly() *earlyRead {
	e := f.early
	if e == nil {
		return nil
	}
	<-e.done
	if time.Since(e.ended) > earlyFor {
		f.early, f.look = nil, nil
		return nil
	}
	return e
}
