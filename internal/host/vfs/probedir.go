package vfs

import (
	"errors"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// DirProbe is what ProbeDir has found.
type DirProbe struct {
	Mount    Mount
	Identity DirIdentity
	Names    []string // the first entries of the directory
}

// ProbeDir asks the file system of a directory in a way that no cache of an NFS client can answer,
// and lists up to limit entries. It opens no file, so an NFSv4 server answers it during its grace
// period, too. It can hang, so call it through a Gate.
func ProbeDir(path string, limit int) (p DirProbe, err error) {
	if path, err = filepath.EvalSymlinks(path); err != nil {
		return p, err
	}
	dir, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return p, err
	}
	defer dir.Close()

	id, err := identityOf(int(dir.Fd())) // its statfs always reaches the server
	if err != nil {
		return p, &os.PathError{Op: "stat", Path: path, Err: err}
	}
	p.Identity = id.DirIdentity
	if p.Names, err = dir.Readdirnames(limit); err != nil && !errors.Is(err, io.EOF) {
		return p, err
	}
	p.Mount, err = MountOf(path)
	return p, err
}
