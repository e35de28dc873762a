package vcluster

import (
	"maps"
	"os"
	"slices"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/vhost"
)

// Part is what a restore puts back.
type Part string

const (
	WholeDisk Part = "disk"
	DataOnly  Part = "data"
	TreesOnly Part = "trees"
)

// PowerOn switches the machine on if it is off, and starts nothing.
func (n *Node) PowerOn() {
	if n.IsOff() {
		n.awaitOff()
		n.Machine.PowerOn()
		n.setOff(false)
	}
}

// Boot switches the machine on if it is off, and starts its gateway and its daemon.
func (n *Node) Boot() {
	n.PowerOn()
	if n.Gateway != nil {
		n.Gateway.Start()
	}
	n.StartDaemon()
}

// PowerOff cuts the power. All that was written is on the disk, whether or not it was flushed.
func (n *Node) PowerOff() {
	if n.IsOff() {
		return
	}
	n.offDisk = n.Snapshot()
	n.setOff(true)
	n.Machine.PowerOff()
}

// IsOff reports whether the machine has no power.
func (n *Node) IsOff() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.off
}

func (n *Node) setOff(off bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.off = off
}

// awaitOff completes a loss of power. A goroutine cannot be killed, so the daemon stops in isolation, and its last writes are undone.
func (n *Node) awaitOff() {
	n.PowerOff()
	n.processes.Wait()
	if n.offDisk != nil {
		n.c.check(n.offDisk.Restore(n.Machine.Dir))
		n.offDisk = nil
	}
}

// Snapshot copies the disk at one moment.
func (n *Node) Snapshot() vhost.Image {
	if n.offDisk != nil {
		return n.offDisk
	}
	synctest.Wait()
	image, err := vhost.ReadImage(n.Machine.Dir)
	n.c.check(err)
	return image
}

// Restore switches the machine off, and puts a snapshot back.
func (n *Node) Restore(snapshot vhost.Image, part Part) {
	n.awaitOff()
	var dirs []string
	switch part {
	case WholeDisk:
		dirs = []string{n.Machine.Dir}
	case DataOnly:
		dirs = []string{n.DataDir()}
	case TreesOnly:
		n.PutBack(snapshot)
	}
	for _, dir := range dirs {
		n.c.check(n.Machine.Edit(func() error { return snapshot.Restore(dir) }))
	}
}

// Rebuild switches the machine off, and leaves only a new installation of its gateway.
func (n *Node) Rebuild() {
	n.awaitOff()
	n.c.check(os.RemoveAll(n.Machine.Dir))
	n.install()
}

func (n *Node) install() {
	n.c.check(os.MkdirAll(n.Machine.Dir, 0o755))
	if n.Gateway != nil {
		n.Install("")
	}
}

// PutBack restores the trees, also on a machine that is on.
func (n *Node) PutBack(snapshot vhost.Image) {
	for tree := range n.trees() {
		n.c.check(n.Machine.Edit(func() error { return snapshot.Restore(n.Path(tree)) }))
	}
}

// WriteOver is vhost.Image.WriteOver for some files, or for all trees.
func (n *Node) WriteOver(snapshot vhost.Image, now time.Time, files ...string) {
	if len(files) == 0 {
		files = slices.Sorted(maps.Keys(n.trees()))
	}
	for _, file := range files {
		n.c.check(n.Machine.Edit(func() error { return snapshot.WriteOver(n.Path(file), now) }))
	}
}
