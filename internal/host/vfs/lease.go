package vfs

import (
	"errors"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/host/platform"
)

// leaseKeeper owns the leases of a Root and releases each one that another program wants to
// break. The kernel then sends SIGIO, which does not tell which lease it means, so every
// signal makes the leaseKeeper check all of them. It also checks them every leasePollInterval, because
// a signal can get lost (a library masks it, a thread ends). It has one goroutine from
// newLeaseKeeper to close.
type leaseKeeper struct {
	host    platform.Host
	pid     int
	signals chan os.Signal
	taken   await.Signal // wakes run: there is a lease to poll for
	stop    chan struct{}
	done    chan struct{}

	mu      sync.Mutex
	leases  map[*lease]struct{} // those that are held
	polling bool                // run knows that there are some
	closed  bool
	// unsubscribe ends the signals. It is nil before the first lease, because many roots never take one.
	unsubscribe func()
}

// leasePollInterval is how long a writer waits at most if the signal is lost. The kernel itself breaks
// a lease after 45 s.
const leasePollInterval = 100 * time.Millisecond

func newLeaseKeeper(host platform.Host) *leaseKeeper {
	k := &leaseKeeper{
		host:    host,
		pid:     os.Getpid(),
		signals: make(chan os.Signal, 1), // one pending signal is as good as many
		taken:   await.NewSignal(),
		stop:    make(chan struct{}),
		done:    make(chan struct{}),
		leases:  map[*lease]struct{}{},
	}
	go k.run()
	return k
}

func (k *leaseKeeper) run() {
	defer close(k.done)
	ticker := time.NewTicker(leasePollInterval)
	defer ticker.Stop()
	ticker.Stop()
	for {
		select {
		case <-k.stop:
			return
		case <-k.taken:
			ticker.Reset(leasePollInterval)
			continue
		case <-k.signals:
		case <-ticker.C:
		}
		if k.sweep() == 0 {
			ticker.Stop() // an idle daemon sleeps
		}
	}
}

// sweep releases every lease for which a writer waits, and returns the number of the others.
func (k *leaseKeeper) sweep() int {
	k.mu.Lock()
	defer k.mu.Unlock()
	for l := range k.leases {
		k.check(l)
	}
	k.polling = len(k.leases) > 0
	return len(k.leases)
}

// take takes a lease on f, which must be open for reading only.
func (k *leaseKeeper) take(f *descriptor) (*lease, error) {
	l := &lease{keeper: k, file: f}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.closed {
		return nil, os.ErrClosed
	}
	if k.unsubscribe == nil {
		k.unsubscribe = k.host.Notify(k.signals, unix.SIGIO)
	}
	// Without an owner the kernel sends the signal to the current thread, which can
	// have ended by then.
	_, err := l.fcntl(unix.F_SETOWN, k.pid)
	if err == nil {
		_, err = l.fcntl(unix.F_SETLEASE, unix.F_RDLCK)
	}
	switch {
	case errors.Is(err, unix.EAGAIN):
		return nil, ErrWriter
	case unsupported(err), errors.Is(err, unix.EACCES), errors.Is(err, unix.EPERM), errors.Is(err, unix.ENOLCK):
		return nil, ErrNoLease
	case err != nil:
		return nil, err
	}
	l.intact = true
	k.leases[l] = struct{}{}
	if !k.polling {
		k.polling = true
		k.taken.Send()
	}
	return l, nil
}

// check asks the kernel about a lease and releases it if a writer waits. k.mu is held.
func (k *leaseKeeper) check(l *lease) {
	if kind, _ := l.fcntl(unix.F_GETLEASE, 0); kind != unix.F_RDLCK {
		l.intact = false
		k.drop(l)
	}
}

// drop releases a lease. k.mu is held.
func (k *leaseKeeper) drop(l *lease) {
	delete(k.leases, l)
	_, _ = l.fcntl(unix.F_SETLEASE, unix.F_UNLCK)
}

// fcntl returns -1 with an error.
func (l *lease) fcntl(cmd, arg int) (int, error) {
	n := -1
	err := l.file.do(func(fd int) (err error) { n, err = unix.FcntlInt(uintptr(fd), cmd, arg); return err })
	return n, err
}

func (k *leaseKeeper) held(l *lease) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	_, held := k.leases[l]
	return held
}

// close releases all leases and ends the goroutine. These leases are no longer Intact, because
// nothing watches them any more.
func (k *leaseKeeper) close() {
	k.mu.Lock()
	if k.closed {
		k.mu.Unlock()
		return
	}
	k.closed = true
	for l := range k.leases {
		l.intact = false
		k.drop(l)
	}
	if k.unsubscribe != nil {
		k.unsubscribe()
	}
	k.mu.Unlock()
	close(k.stop)
	<-k.done
}

// lease implements Lease. Its file is not closed before it is released.
type lease struct {
	keeper *leaseKeeper
	file   *descriptor
	intact bool // guarded by keeper.mu
}

// Intact implements Lease.
func (l *lease) Intact() bool {
	k := l.keeper
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, held := k.leases[l]; !held {
		return false
	}
	k.check(l)
	return l.intact
}

// Release implements Lease.
func (l *lease) Release() bool {
	k := l.keeper
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, held := k.leases[l]; held {
		if k.check(l); l.intact {
			k.drop(l)
		}
	}
	return l.intact
}
