package blob

import (
	"errors"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/wait"
)

// spaceGuard keeps the reserve free. Asking the file system for each small blob would take as long
// as writing it, so room asks for a larger amount at a time.
type spaceGuard struct {
	dir     string
	reserve int64
	free    func(dir string) (int64, error)
	spare   func() bool // removes files that are not needed; false if there are none

	low wait.Signal // see Store.Low

	mu      sync.Mutex
	granted int64 // bytes that may still be taken without asking
	asked   time.Time
	largest int64 // that was asked for since the last call of lack
}

const (
	grant    = 4 << 20
	grantTTL = time.Second // others fill the disk too
)

// take answers for n bytes that are about to be written: RoomError. It signals low when
// less than the reserve would be left above the reserve, or less than n, because a tree on
// the same disk often needs the same again.
func (r *spaceGuard) take(n int64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n <= r.granted && time.Since(r.asked) < grantTTL {
		r.granted -= n
		return nil
	}
	r.granted = 0
	r.largest = max(r.largest, n)
	free, err := r.free(r.dir)
	if err == nil && free-r.reserve < n && r.spare != nil && r.spare() {
		free, err = r.free(r.dir)
	}
	if err != nil {
		return err
	}
	left := free - r.reserve - n
	if left < max(r.reserve, n) {
		r.low.Send()
	}
	if left < 0 {
		return &RoomError{Dir: r.dir, Need: n, Free: free, Reserve: r.reserve}
	}
	r.granted, r.asked = min(left, grant), time.Now()
	return nil
}

// Shortage is the number of bytes that must be freed on the disk of a store.
type Shortage struct {
	// Usual is the space missing until Low has no signal for a while.
	Usual int64
	// Large is the space missing for another blob, and a copy in a tree, of the size of the
	// largest one that was stored or refused lately.
	Large int64
}

// Shortage returns the space that must be freed.
func (s *Store) Shortage() (Shortage, error) {
	r := &s.room
	r.mu.Lock()
	defer r.mu.Unlock()
	free, err := r.free(r.dir)
	usual := 2*r.reserve + r.reserve/2
	short := Shortage{Usual: max(0, usual-free), Large: max(0, usual+2*r.largest-free)}
	r.largest = 0
	return short, err
}

// Low returns a channel that gets a signal when the disk is nearly full, before new blobs
// are refused. One goroutine may wait for it.
func (s *Store) Low() <-chan struct{} { return s.room.low }

// explain turns the system's error into a *RoomError if the disk is full.
func (r *spaceGuard) explain(err error, n int64) error {
	if !errors.Is(err, unix.ENOSPC) && !errors.Is(err, unix.EDQUOT) {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.granted = 0
	r.largest = max(r.largest, n)
	r.low.Send()
	free, _ := r.free(r.dir) // for the text only
	return &RoomError{Dir: r.dir, Need: n, Free: free, Reserve: r.reserve, Cause: err}
}
