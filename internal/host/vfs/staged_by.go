package vfs

import (
	"errors"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/manifest"
)

// beside calls fn with the directory that contains the staging directories of all nodes. If
// this node does not have a part of its own, there are no others.
func (r *Root) beside(op, name string, fn func(parts int) error) error {
	if r.node == "" {
		return pathError(op, name, unix.ENOENT)
	}
	if r.stage.inside != nil { // this node's own part may not exist now
		return r.inMarkerDir(op, stagingName, func(dirfd int) error {
			return withDir(dirfd, stagingName, fn)
		})
	}
	return pathError(op, name, r.stage.do(func(fd int) error {
		return withDir(fd, "..", fn)
	}))
}

// Stagers implements Shared.
func (r *Root) Stagers() (list []string, err error) {
	err = r.beside("list", "", func(parts int) error {
		all, err := names(parts)
		for _, name := range all {
			if st, serr := lstatat(parts, name); serr == nil && st.Kind == manifest.Dir && name != r.node {
				list = append(list, name)
			}
		}
		return err
	})
	if errors.Is(err, unix.ENOENT) {
		return nil, nil
	}
	return list, err
}

// StagedBy implements Shared.
func (r *Root) StagedBy(node string) (list []string, err error) {
	err = r.partOf("list", node, node, func(part int) (err error) { list, err = names(part); return err })
	return list, err
}

// TakeOver implements Shared.
func (r *Root) TakeOver(node, name, as string) error {
	if err := errors.Join(stagedName(name), stagedName(as)); err != nil {
		return pathError("take over", name, err)
	}
	return r.partOf("take over", node, name, func(part int) error {
		return r.stage.add(func(stage int) error { return moveNew(part, name, stage, as) })
	})
}

// DropStager implements Shared.
func (r *Root) DropStager(node string) error {
	if err := r.other(node); err != nil {
		return pathError("remove", node, err)
	}
	return r.beside("remove", node, func(parts int) error {
		err := unix.Unlinkat(parts, node, unix.AT_REMOVEDIR)
		if errors.Is(err, unix.ENOENT) {
			return nil
		}
		if errors.Is(err, unix.EEXIST) {
			return ErrNotEmpty
		}
		return err
	})
}

func (r *Root) partOf(op, node, name string, fn func(part int) error) error {
	if err := r.other(node); err != nil {
		return pathError(op, node, err)
	}
	return r.beside(op, name, func(parts int) error {
		return withDir(parts, node, fn)
	})
}

// other returns ErrName for this node's own name and for invalid names.
func (r *Root) other(node string) error {
	if node == r.node {
		return ErrName
	}
	return stagedName(node)
}
