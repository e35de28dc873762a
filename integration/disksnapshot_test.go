package integration

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// diskSnapshot is a copy of a node's data directory and tree at one moment, like the snapshot
// of a virtual machine's disks. It can be restored any number of times.
type diskSnapshot struct {
	node *node
	dir  string
}

// disks returns the directories of the node, by their names in a snapshot.
func (n *node) disks() map[string]string {
	dirs := map[string]string{"data": n.data}
	if n.tree != "" {
		dirs["tree"] = n.tree
	}
	return dirs
}

// snapshotDisks copies the node's disks. A daemon that runs is paused meanwhile, so the copy is
// what a crash would leave. No other process may write to the tree.
func (n *node) snapshotDisks() diskSnapshot {
	n.t.Helper()
	s := diskSnapshot{node: n, dir: tempDir(n.t)}
	if n.daemon != nil {
		_ = n.daemon.Signal(syscall.SIGSTOP)
		defer func() { _ = n.daemon.Signal(syscall.SIGCONT) }()
	}
	for name, dir := range n.disks() {
		// A thread may finish a rename after the signal, and cp then misses a file.
		eventually(n.t, patience, "a copy of "+dir, func() error { return replaceContents(filepath.Join(s.dir, name), dir) })
	}
	return s
}

// restore kills the daemon if it runs, and puts the disks back. The caller starts the daemon.
func (s diskSnapshot) restore() {
	n := s.node
	n.t.Helper()
	if n.daemon != nil {
		n.kill()
	}
	for name, dir := range n.disks() {
		if err := replaceContents(dir, filepath.Join(s.dir, name)); err != nil {
			n.t.Fatalf("restore %s: %v", dir, err)
		}
	}
}

// replaceContents makes the directory to a copy of from. It keeps to and its .gatesync
// directory, as a restored disk keeps its inodes. Otherwise the node would see a copied root.
func replaceContents(to, from string) error {
	if err := emptyExcept(to, ".gatesync"); err != nil {
		return err
	}
	return exec.Command("cp", "-a", from+"/.", to).Run()
}

// emptyExcept removes everything in dir. The directory with the name keep is only emptied.
func emptyExcept(dir, keep string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if path := filepath.Join(dir, e.Name()); e.Name() == keep {
			err = emptyExcept(path, "")
		} else {
			err = os.RemoveAll(path)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
