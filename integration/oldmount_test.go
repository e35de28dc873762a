package integration

import (
	"errors"
	"testing"
	"time"
)

// newSharedBackupBed adds a third node, which shares its directory with the second one. It returns those two.
func newSharedBackupBed(t *testing.T) (backupBed, []*node) {
	t.Helper()
	b := newBackupBed(t)
	shared := []*node{b.nodes[1], b.add()}
	shared[1].tree = shared[0].tree
	b.admit(shared[1])

	eventually(t, time.Minute, "the nodes find that they share the directory", func() error {
		if a := shared[0].deploy("true", "--wait", "none"); a.code == 0 {
			return errors.New("a deployment still begins")
		}
		return nil
	})
	shared[1].must("wait")
	return b, shared
}

// restoreStopped puts the backup in place while no daemon of the directory runs, and waits until each holds it.
func (b backupBed) restoreStopped(shared []*node) {
	b.t.Helper()
	for _, n := range shared {
		n.stop()
	}
	b.shell(shared[0], `rm -r api/*; cp -a "$0/api" .`)
	for _, n := range shared {
		n.start()
	}

	for _, n := range shared {
		n.waitHeld(time.Minute)
	}
	b.waitTree(time.Minute, b.current, b.nodes[0])
}

//test:medium
func TestARestoredSharedDirectoryIsHeld(t *testing.T) {
	b, shared := newSharedBackupBed(t)
	released := func() error {
		if shared[0].held()+shared[1].held() > 0 {
			return errors.New("paths are held")
		}
		return nil
	}

	for _, n := range shared { // one of them is not the steward
		b.restoreStopped(shared)
		n.must("resync", "--cluster-wins")
		b.waitTree(time.Minute, b.current, b.nodes...)
		eventually(t, time.Minute, "the repair ends both holds", released)
	}

	b.restoreStopped(shared)
	shared[1].must("approve")
	b.waitTree(time.Minute, b.old, b.nodes...)
	eventually(t, time.Minute, "the approval ends both holds", released)
}

//test:medium
func TestOrdinaryChangesOfASharedDirectoryTravel(t *testing.T) {
	b, shared := newSharedBackupBed(t)
	for _, n := range shared {
		n.stop()
	}
	b.shell(shared[0], `rm api/c; echo d2 >api/d`)
	edited := b.read(shared[0])
	for _, n := range shared {
		n.start()
	}
	b.waitTree(time.Minute, edited, b.nodes...)

	// A rollback undoes the newest change. A node that has missed it does not hold it.
	shared[1].stop()
	b.shell(shared[0], `cp -a "$0/api/c" "$0/api/d" api`)
	shared[0].must("wait")
	shared[1].start()
	shared[1].must("wait")
	b.waitTree(time.Minute, b.current, b.nodes...)
}
