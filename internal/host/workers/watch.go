package workers

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
)

const (
	pollInterval = 5 * time.Millisecond
	// handoverTimeout is how long new workers must live if old ones stay. An old worker may
	// finish its connections, and /proc does not show other users that it accepts no new ones.
	handoverTimeout = 2400 * time.Millisecond
	// readyTimeout bounds the wait for the end of an earlier reload.
	readyTimeout = 3 * time.Second
	// maxBusyFactor is how many times longer than the timeout a master may take while it is busy.
	maxBusyFactor = 6
)

// Watch follows one reload of a master. One goroutine at a time may use it.
type Watch struct {
	find   func() (Process, bool)
	master Process
	kind   Kind // nil for another master that a pid file names
	old    map[id]bool
}

// Begin notes the workers of a master that is about to be reloaded. Without a pid file, the command
// must name the master. Begin returns nil if it finds no master with workers.
func Begin(ctx context.Context, m Master) *Watch {
	w := &Watch{old: map[id]bool{}, find: func() (Process, bool) {
		if m.PIDFile == "" {
			return m.Kinds.parse(m.Reload).find(m)
		}
		p, alive := m.find()
		return p, alive && (p.pid != 1 || m.Kinds.masterKind(p) != nil) // 1 is the usual number in another container
	}}
	var found bool
	if w.master, found = w.find(); !found {
		return nil
	}
	w.kind = m.Kinds.masterKind(w.master)
	// A master may lose a signal that arrives while it starts or reloads. The workers of an earlier reload must count as old.
	for end := time.Now().Add(readyTimeout); !w.ready() && time.Now().Before(end); {
		if await.For(ctx, pollInterval) != nil {
			return nil
		}
	}
	for _, p := range w.workers() {
		w.old[p.id] = true
	}
	if len(w.old) == 0 {
		return nil
	}
	return w
}

// AwaitEarlierReload waits, at most for the timeout, while the master would lose a signal. A reload that fails tries
// its ports for seconds, and much longer on a busy machine. Call it right before the reload. A nil Watch does not wait.
func (w *Watch) AwaitEarlierReload(ctx context.Context, timeout time.Duration) {
	if w == nil || !w.losesSignal() {
		return
	}

	for end := time.Now().Add(timeout); w.losesSignal() && time.Now().Before(end); {
		if await.For(ctx, pollInterval) != nil {
			return
		}
	}
	for _, p := range w.workers() { // that reload may have succeeded
		w.old[p.id] = true
	}
}

// losesSignal reports whether the master lives, and would ignore a reload signal now.
func (w *Watch) losesSignal() bool {
	if w.kind == nil || !w.kind.Reloads().LosesSignals {
		return false
	}
	master, alive := w.master.proc.readProcess(w.master.pid)
	return alive && master.id == w.master.id && !w.ready()
}

// ready reports whether the master would act on a reload signal now.
func (w *Watch) ready() bool { return w.kind == nil || w.kind.IsReady(w.master) }

// workers returns the children of the master that may accept connections.
func (w *Watch) workers() []Process {
	if w.kind == nil {
		return w.master.Children()
	}
	return lists.Filter(w.master.Children(), func(p Process) bool { return p.name == w.master.name && w.kind.IsWorker(p) })
}

// isStarting reports whether the master has a new child that accepts no connections yet. Some masters leave it to that child
// to read the files and to open the ports.
func (w *Watch) isStarting() bool {
	if w.kind == nil || !w.kind.Reloads().StartsInWorker {
		return false
	}
	isStarting := func(p Process) bool { return p.name == w.master.name && !w.old[p.id] && !w.kind.IsWorker(p) }
	return slices.ContainsFunc(w.master.Children(), isStarting)
}

// Await waits until the master has replaced its workers, or a new master runs. It returns an error if the reload fails,
// or if neither begins within the timeout. certain is true if no old worker accepts connections any more.
func (w *Watch) Await(ctx context.Context, timeout time.Duration) (certain bool, err error) {
	keepsOld := w.kind != nil && w.kind.Reloads().KeepsOldWorkers
	begun, firstSeen := time.Now(), map[id]time.Time{}
	hasTried := false
	for {
		master, alive := w.master.proc.readProcess(w.master.pid)
		alive = alive && master.id == w.master.id
		if !alive {
			if _, restarted := w.find(); restarted {
				return false, nil
			}
		}

		isStarting := w.isStarting() // before the count, which then has a child that has just become a worker
		old, fresh, settled := w.count(firstSeen)
		isReady, waited := w.ready(), time.Since(begun)
		hasTried = hasTried || isStarting
		hasGivenUp := hasTried && !isStarting && fresh == 0 && isReady
		makesProgress := fresh > 0 || isStarting || alive && master.busy

		switch {
		case fresh > 0 && old == 0 && isReady:
			return true, nil
		case hasGivenUp:
			return false, w.errKeepsOld("has failed to reload")
		case !keepsOld && waited < timeout && !isReady: // the new workers may be those of somebody else's reload
		case settled && (isReady || !keepsOld):
			return keepsOld, nil
		case waited < timeout, waited < maxBusyFactor*timeout+handoverTimeout && makesProgress:
		case !alive:
			return false, fmt.Errorf("%s (process %d) has exited during the reload: see its log", w.master.name, w.master.pid)
		default:
			return false, w.errKeepsOld("has not reloaded within " + timeout.String())
		}
		if err := await.For(ctx, max(pollInterval, time.Since(begun)/100)); err != nil {
			return false, err
		}
	}
}

func (w *Watch) errKeepsOld(what string) error {
	return fmt.Errorf("%s (process %d) %s and keeps its old workers: see its log; a port may be in use, or the change may need a restart",
		w.master.name, w.master.pid, what)
}

// count counts the old and the new workers, and notes when it first saw each new one. settled is
// true if a new one has lived for handoverTimeout.
func (w *Watch) count(firstSeen map[id]time.Time) (old, fresh int, settled bool) {
	for _, p := range w.workers() {
		if w.old[p.id] {
			old++
			continue
		}
		if firstSeen[p.id].IsZero() {
			firstSeen[p.id] = time.Now()
		}
		fresh, settled = fresh+1, settled || time.Since(firstSeen[p.id]) > handoverTimeout
	}
	return old, fresh, settled
}
