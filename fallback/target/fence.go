package target

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport"
)

const (
	// fenceCheckInterval is how often a session looks for a newer pusher.
	fenceCheckInterval = 200 * time.Millisecond
	// claimTimeout is how long a pusher of a cluster waits for the session of an older
	// one, which may be in the middle of a step. fenceLockTimeout is how long it waits
	// while another process writes the fence.
	claimTimeout     = 15 * time.Second
	retryInterval    = 50 * time.Millisecond
	fenceLockTimeout = 2 * time.Second
	// maxFencedClusters bounds the clusters whose pushers are remembered.
	maxFencedClusters = 64
)

// pusherMark identifies a pusher of a cluster. The newer one of two has the higher
// incarnation of the cluster or, if they are equal, the higher epoch. Each epoch has
// one pusher, and of its sessions the last one continues.
type pusherMark struct {
	Incarnation uint64 `json:"incarnation"`
	Epoch       uint64 `json:"epoch"`
	Session     string `json:"session"`
	Target      string `json:"target,omitempty"` // name of this target in the cluster
}

// fence remembers, for one tree, the newest pusher of each cluster. It has a file of
// its own, because it is written while another session is running, in this process or
// another one. The older session reads there that it has to end.
type fence struct{ file string }

func (r *Receiver) fence(tree string) fence {
	return fence{filepath.Join(r.treeDir(tree), "fence.json")}
}

func (f fence) read() (map[string]pusherMark, error) {
	marks := map[string]pusherMark{}
	err := readJSON(f.file, &marks, "remove the file while no push is running (it only lists past pushers)")
	return marks, err
}

// admit lets a pusher of a cluster in, unless a newer one was here. From then on no
// older pusher is let in, also after a loss of power, and the session of an older one
// ends.
func (f fence) admit(ctx context.Context, cluster string, m pusherMark, names []string) error {
	if err := f.check(cluster, m, names); err != nil {
		return err
	}
	lock, err := os.OpenFile(f.file+".lock", os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }() // this also releases the lock
	taken := func() error { return unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB) }
	err = retryFor(ctx, fenceLockTimeout, taken, func(err error) bool { return errors.Is(err, unix.EWOULDBLOCK) })
	if err != nil {
		return fmt.Errorf("lock %s: %w", f.file, err)
	}
	marks, err := f.read()
	if err != nil {
		return err
	}
	if err := mayFollow(marks[cluster], m, names); err != nil {
		return err
	}
	if _, known := marks[cluster]; !known && len(marks) >= maxFencedClusters {
		return refused(CodeFailed, "the file %[2]s lists the pushers of %[1]d clusters, which is the limit; remove it while no push is running", len(marks), f.file)
	}
	marks[cluster] = m
	return writeJSON(f.file, marks)
}

// check reports an error if a pusher would not be let in.
func (f fence) check(cluster string, m pusherMark, names []string) error {
	marks, err := f.read()
	if err != nil {
		return err
	}
	return mayFollow(marks[cluster], m, names)
}

// mayFollow reports an error if a pusher must not follow the newest one so far. names
// are all targets of its cluster. If two of them were one tree, their pushers would
// replace each other for ever.
func mayFollow(newest, m pusherMark, names []string) error {
	switch {
	case newest.Target != "" && m.Target != "" && newest.Target != m.Target && slices.Contains(names, newest.Target):
		return refused(CodeTwice, "the targets %q and %q are the same tree of the same receiver, which is kept current as %q; remove the other one with `gatesync targets remove`",
			printable(newest.Target), printable(m.Target), printable(newest.Target))
	case m.Incarnation < newest.Incarnation, m.Incarnation == newest.Incarnation && m.Epoch < newest.Epoch:
		return staleError(newest, m)
	}
	return nil
}

func staleError(newest, m pusherMark) *RefusedError {
	if newest.Incarnation == m.Incarnation && newest.Epoch == m.Epoch {
		return refused(CodeStale, "another session of this pusher (epoch %d) has begun, so this one has to stop", m.Epoch)
	}
	return refused(CodeStale, "a newer pusher of this cluster was here (epoch %d, this one has %d), so this one has to stop", newest.Epoch, m.Epoch)
}

// enter lets the pusher of a cluster in, and watches its session. A dry run leaves no
// mark and ends no other session.
func (f fence) enter(ctx context.Context, l *link, hello *pb.PushHello) (guarded context.Context, stop func(), err error) {
	m := pusherMark{hello.GetIncarnation(), hello.GetEpoch(), transport.NewNonce(), hello.GetTarget()}
	if hello.GetDryRun() {
		return ctx, func() {}, f.check(hello.GetCluster(), m, hello.GetTargets())
	}
	if err := f.admit(ctx, hello.GetCluster(), m, hello.GetTargets()); err != nil {
		return nil, nil, err
	}
	guarded, stop = f.watch(ctx, l, hello.GetCluster(), m)
	return guarded, stop, nil
}

// watch looks for newer pushers while a session works, until stop is called. If there
// is one, watch cancels the context and closes the stream.
func (f fence) watch(ctx context.Context, l *link, cluster string, m pusherMark) (guarded context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	stopWatching := periodic.InBackground(ctx, func(ctx context.Context) {
		periodic.Every(ctx, fenceCheckInterval, func() {
			if marks, err := f.read(); err == nil && marks[cluster] != m {
				stale := staleError(marks[cluster], m)
				cancel(stale)
				l.evict(stale)
			}
		})
	})
	return ctx, func() {
		cancel(nil)
		stopWatching()
	}
}

// retryFor repeats try until it succeeds, fails with an error that is not temporary, or the timeout
// has passed.
func retryFor(ctx context.Context, timeout time.Duration, try func() error, temporary func(error) bool) error {
	for start := time.Now(); ; {
		err := try()
		if err == nil || !temporary(err) || time.Since(start) >= timeout {
			return err
		}
		if await.For(ctx, retryInterval) != nil {
			return context.Cause(ctx)
		}
	}
}

// isBusy reports whether another session causes the error.
func isBusy(err error) bool {
	var no *RefusedError
	return errors.As(err, &no) && no.Code == CodeBusy
}
