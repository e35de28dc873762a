package vfs

import (
	"os"

	"github.com/gatesync/gatesync/manifest"
)

const (
	pushedName = "pushed"
	maxPushed  = 256 << 20
)

// PushedList is a file in .gatesync, in which the users who push to one directory tell each other what they have pushed.
type PushedList interface {
	// ReadPushed returns the list. fs.ErrNotExist if there is none.
	ReadPushed() ([]byte, error)
	// WritePushed replaces the list. It calls list only if the root has a .gatesync directory and may have other writers.
	WritePushed(list func() []byte) error
}

// ReadPushed implements PushedList.
func (r *Root) ReadPushed() ([]byte, error) { return r.readInside(pushedName, maxPushed) }

// WritePushed implements PushedList.
func (r *Root) WritePushed(list func() []byte) error {
	shared := false
	err := r.root.do(func(fd int) error {
		if _, err := lstatat(fd, manifest.MarkerDir); err != nil {
			return nil
		}
		_, missing := lstatat(fd, manifest.MarkerDir+"/"+pushedName)
		st, err := fstat(fd)
		shared = missing == nil || st.Mode&0o022 != 0 || int(st.UID) != os.Geteuid()
		return err
	})
	if err != nil || !shared {
		return err
	}
	return r.writeInside(pushedName, list(), false)
}
