package vfs

import (
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"
)

// How long a call into a mount may take before it counts as hung.
const (
	gateTimeout         = 5 * time.Second // for most
	gateLongTimeout     = time.Minute     // for flushes and listings, which can take long
	gateShutdownTimeout = time.Second     // for all calls once the program is about to end
)

// ErrHung reports that the mount does not answer.
var ErrHung = errors.New("the mount does not answer")

// HungError names the call that gets no answer.
type HungError struct {
	Path  string // the path of the gate
	Op    string // the call that hangs
	Since time.Time
}

func (e *HungError) Error() string {
	return fmt.Sprintf("%s: %v since %s (%s): its file server or the network is down; it is taken up again by itself, or mount it anew",
		e.Path, ErrHung, e.Since.UTC().Format(time.TimeOnly+" MST"), e.Op)
}

// Is makes it an ErrHung.
func (e *HungError) Is(target error) bool { return target == ErrHung }

// Gate protects callers from a mount that can hang. All calls into the mount go through it, each
// on a goroutine of its own. A caller waits for a limited time. Then it gets a *HungError, and
// its call is left behind. While a call is stuck the gate is closed: it returns a *HungError at
// once and starts no new call. So the number of stuck calls never exceeds the number of callers
// at the time when the mount began to hang. The gate opens when the last stuck call has ended,
// or when another mount has taken the place of the old one.
//
// A call that was left behind can still take effect much later. Its outcome is unknown, as after
// a crash.
//
// A nil *Gate runs every call on the caller's own goroutine. A Gate is safe for concurrent use.
// It holds no lock during a call.
type Gate struct {
	path     string
	mountOf  func(string) (Mount, error)
	patience time.Duration
	long     time.Duration
	hurried  chan struct{}
	hurry    sync.Once                   // closes hurried
	before   func(op, path string) error // see Before

	mu    sync.Mutex
	real  string // path without symlinks, after Resolve
	mount int    // id of the mount, as of the last look; 0: unknown
	stuck map[*gateCall]struct{}
	owed  []func() error // closings that were refused; they run when the gate opens
}

// gateCall is one running call.
type gateCall struct {
	op    string
	begun time.Time
	mount int  // the mount that it went into, if known
	back  bool // it has ended
	left  bool // its caller no longer waits
}

// NewGate makes the gate of a path. It does not touch the file system.
func NewGate(path string) *Gate {
	g := &Gate{path: path, real: path, mountOf: MountOf, patience: gateTimeout, long: gateLongTimeout,
		hurried: make(chan struct{}), stuck: map[*gateCall]struct{}{}}
	g.mount = g.mountID()
	return g
}

// WithPatience changes the time limits. Call it before the first use of the gate.
func (g *Gate) WithPatience(most, long time.Duration) *Gate {
	g.patience, g.long = most, long
	return g
}

// Before sets a function that runs at the beginning of each call, on the goroutine of the call. It
// can hang, or make the call fail. Tests pass the Op of an injector. Call it before the first use
// of the gate.
func (g *Gate) Before(fn func(op, path string) error) { g.before = fn }

// Mount returns the mount that the path is on, without touching the mount.
func (g *Gate) Mount() (Mount, error) {
	return g.mountOf(g.Real())
}

// Resolve follows the symlinks of the path, through the gate. After that Mount returns the mount of
// the path to which they lead.
func (g *Gate) Resolve() error {
	real, err := Pass(g, "resolve", func() (string, error) { return filepath.EvalSymlinks(g.path) }, nil)
	if err != nil {
		return err
	}
	m, err := g.mountOf(real)
	if err != nil {
		return err
	}
	id := withSubmounts(m, real)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.real, g.mount = real, id
	return nil
}

// Real returns the path without symlinks, as of the last Resolve.
func (g *Gate) Real() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.real
}

// Hurry shortens the time limit of all calls to one second, because the program is about to end. It
// may be called several times.
func (g *Gate) Hurry() {
	if g == nil {
		return
	}
	g.hurry.Do(func() { close(g.hurried) })
}

// Hung returns a *HungError for the oldest stuck call, or nil if none is stuck.
func (g *Gate) Hung() error {
	if g == nil {
		return nil
	}
	return g.hungIn(g.at())
}

// hungIn is Hung for one mount.
func (g *Gate) hungIn(mount int) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	var oldest *gateCall
	for p := range g.stuck {
		if p.mount == mount && (oldest == nil || p.begun.Before(oldest.begun)) {
			oldest = p
		}
	}
	if oldest == nil {
		return nil
	}
	return &HungError{Path: g.path, Op: oldest.op, Since: oldest.begun}
}

// Stuck returns how many calls were left behind and have not ended.
func (g *Gate) Stuck() int {
	if g == nil {
		return 0
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.stuck)
}

func (g *Gate) mountID() int {
	m, err := g.Mount()
	if err != nil {
		return 0
	}
	return withSubmounts(m, g.Real())
}

// withSubmounts combines the id of a directory's mount with those of its submounts. So the gate also
// opens when a submount that hangs is taken away.
func withSubmounts(own Mount, dir string) int {
	id := own.ID
	if !own.Local() {
		return id
	}
	for _, m := range mountsInside(dir, nil) {
		id = id*65599 + m.ID
	}
	return id
}

// Do is Pass for a call that returns nothing but an error.
func (g *Gate) Do(op string, fn func() error) error {
	_, err := Pass(g, op, func() (struct{}, error) { return struct{}{}, fn() }, nil)
	return err
}

// Long is Do for calls that can take long, such as flushes and listings.
func (g *Gate) Long(op string, fn func() error) error {
	_, err := PassLong(g, op, func() (struct{}, error) { return struct{}{}, fn() }, nil)
	return err
}

// Close is Do for a call that has to be made in the end, however long that takes. If the gate is
// closed, Close returns an error and the call is made when the gate opens. Otherwise descriptors
// would leak, or the runtime would close them and hang.
func (g *Gate) Close(op string, fn func() error) error {
	if g == nil {
		return fn()
	}
	return g.closeIn(g.at(), op, fn)
}

func (g *Gate) closeIn(mount int, op string, fn func() error) error {
	if err := g.hungIn(mount); err != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		if len(g.stuck) > 0 {
			g.owed = append(g.owed, fn)
			return err
		}
	}
	_, err := pass(g, mount, op, g.long, func() (struct{}, error) { return struct{}{}, fn() }, nil)
	return err
}

// at returns the mount to which calls go. It looks at the list of mounts only while a call is stuck.
// Otherwise it returns the mount of the last look.
func (g *Gate) at() int {
	g.mu.Lock()
	mount, none := g.mount, len(g.stuck) == 0
	g.mu.Unlock()
	if none {
		return mount
	}
	mount = g.mountID()
	g.mu.Lock()
	g.mount = mount
	g.mu.Unlock()
	return mount
}

// Pass makes a call through a gate. fn can run longer than Pass, so it must not use anything that its
// caller uses afterwards. If fn returns too late, its result is passed to late on fn's goroutine.
// late may be nil.
func Pass[T any](g *Gate, op string, fn func() (T, error), late func(T)) (T, error) {
	if g == nil {
		return fn()
	}
	return pass(g, g.at(), op, g.patience, fn, late)
}

// PassLong is Pass for calls that can take long.
func PassLong[T any](g *Gate, op string, fn func() (T, error), late func(T)) (T, error) {
	if g == nil {
		return fn()
	}
	return pass(g, g.at(), op, g.long, fn, late)
}

// pass makes a call into one mount. Calls that are stuck in another mount do not matter.
func pass[T any](g *Gate, mount int, op string, patience time.Duration, fn func() (T, error), late func(T)) (T, error) {
	var none T
	if err := g.hungIn(mount); err != nil {
		return none, err
	}
	p := &gateCall{op: op, begun: time.Now(), mount: mount}
	var v T
	done := make(chan error, 1) // v may be read after it
	go func() {                 // it ends with fn; a call that hangs in the kernel cannot be ended
		var err error
		if g.before != nil {
			err = g.before(op, g.path)
		}
		if err == nil {
			v, err = fn()
		}
		wanted, owed := g.came(p)
		if wanted {
			done <- err
		} else if late != nil && err == nil {
			late(v)
		}
		for _, fn := range owed {
			_ = g.Close("close", fn) // its caller has got an error before
		}
	}()
	until := p.begun.Add(patience)
	timer := time.NewTimer(min(patience, g.patience))
	defer timer.Stop()
	hurried := g.hurried
	for {
		select {
		case err := <-done:
			return v, err
		case <-hurried:
			hurried = nil
			if soon := time.Now().Add(gateShutdownTimeout); soon.Before(until) {
				until = soon
			}
			timer.Reset(time.Until(until))
		case <-timer.C:
			if left := time.Until(until); left > 0 && !g.replaced(mount) {
				timer.Reset(min(left, g.patience))
				continue
			}
			err := g.leave(p)
			if err == nil { // it has ended in this moment
				err = <-done
				return v, err
			}
			return none, err
		}
	}
}

// replaced reports whether another mount has taken the place of this one. Callers that wait for the
// old one should then try the new one.
func (g *Gate) replaced(mount int) bool {
	now := g.mountID()
	return mount != 0 && now != 0 && now != mount
}

// came notes that a call has ended. It reports whether its caller still waits, and returns the refused
// closings if no call is stuck any more.
func (g *Gate) came(p *gateCall) (wanted bool, owed []func() error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	p.back = true
	delete(g.stuck, p)
	if len(g.stuck) == 0 {
		owed, g.owed = g.owed, nil
	}
	return !p.left, owed
}

// leave marks a call as left behind, unless it has ended.
func (g *Gate) leave(p *gateCall) error {
	now := g.mountID()
	g.mu.Lock()
	defer g.mu.Unlock()
	if p.back {
		return nil
	}
	p.left, g.mount = true, now
	g.stuck[p] = struct{}{}
	return &HungError{Path: g.path, Op: p.op, Since: p.begun}
}
