package datadir

import (
	"errors"
	"os"
	"strings"
	"testing"
)

func TestDataDirectoryGoneUnderTheDaemon(t *testing.T) {
	for _, c := range []struct {
		what string
		do   func(d Dir) error
		part string // "-" if nothing is missing
	}{
		{"nothing happens", func(Dir) error { return nil }, "-"},
		{"node.json is written anew", func(d Dir) error { return WriteJSON(d.NodePath(), 1) }, "-"},
		{"deleted", func(d Dir) error { return os.RemoveAll(string(d)) }, ""},
		{"moved away", func(d Dir) error { return os.Rename(string(d), string(d)+".old") }, ""},
		{"another one in its place", func(d Dir) error {
			return errors.Join(os.Rename(string(d), string(d)+".old"), os.CopyFS(string(d), os.DirFS(string(d)+".old")))
		}, ""},
		{"emptied", func(d Dir) error { return d.Clear() }, "node.json"},
		{"its log deleted", func(d Dir) error { return os.RemoveAll(d.Raft()) }, "raft"},
		{"the lock replaced", func(d Dir) error {
			return errors.Join(os.Remove(d.lockFile()), os.WriteFile(d.lockFile(), nil, 0o600))
		}, "lock"},
	} {
		d := Dir(t.TempDir() + "/data")
		lock, err := d.Prepare()
		if err != nil {
			t.Fatal(err)
		}
		defer lock.Close()
		if err := errors.Join(os.Mkdir(d.Raft(), 0o700), os.Mkdir(d.Blobs(), 0o700), WriteJSON(d.NodePath(), 0)); err != nil {
			t.Fatal(err)
		}
		p, err := d.Watch(lock, "gw1")
		if err != nil {
			t.Fatal(err)
		}
		if err := c.do(d); err != nil {
			t.Fatal(err)
		}
		gone := p.look()
		if c.part == "-" {
			if gone != nil {
				t.Errorf("%s: %v", c.what, gone)
			}
			continue
		}
		var e *GoneError
		if err := p.Run(t.Context()); !errors.As(err, &e) || e.Part != c.part || p.Gone() != err.Error() || !strings.Contains(err.Error(), "`gatesync remove gw1`") {
			t.Errorf("%s: %v", c.what, err)
		}
	}
}

// An emptied directory is ready for a new node after the daemon has ended. A damaged one
// keeps what it has.
func TestEmptiedDataDirectoryIsTidied(t *testing.T) {
	for _, emptied := range []bool{true, false} {
		d := Dir(t.TempDir())
		lock, err := d.Prepare()
		if err != nil {
			t.Fatal(err)
		}
		defer lock.Close()
		p, err := d.Watch(lock, "gw1")
		if err == nil && !emptied {
			err = WriteJSON(d.NodePath(), 0)
		}
		if err := errors.Join(err, WriteJSON(d.SeenPath(), 0)); err != nil {
			t.Fatal(err)
		}
		if p.Run(t.Context()) == nil {
			t.Fatal("nothing is gone")
		}
		p.Tidy()
		if left := d.wasUsed(); left == emptied {
			t.Errorf("emptied: %v, and it counts as used: %v", emptied, left)
		}
	}
}
