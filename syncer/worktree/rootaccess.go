package worktree

import (
	"cmp"
	"errors"
	"io/fs"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/access"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

// This file keeps the directory of a tree from being more open than its original.

// metaRootChecked is present once the directory was as closed as its original. If it is open later, an operator has opened it.
const metaRootChecked = "root-checked"

// finishRoot gives the root the access of the tree's original directory, if gatesync has made it or has found it more open.
func (t *Tree) finishRoot(root vfs.FS) error {
	opened := t.accounts.root.Load()
	if t.cfg.Access == nil || opened == nil {
		return nil
	}

	policy := t.AccessPolicy()
	if access.IsNewRoot(opened.Mode) {
		return t.narrowRoot(root, policy.Root)
	}
	if policy.Root.Absent() || policy.Level == access.ModeOnly || t.accounts.rootChecked.Load() {
		return nil
	}
	return t.checkFoundRoot(root, policy)
}

// checkFoundRoot narrows a directory that existed before the tree, once. The rule may be outdated, and closing the
// directory would then lock the gateway out. So another member must still have such a directory.
func (t *Tree) checkFoundRoot(root vfs.FS, policy access.Policy) error {
	checked, err := t.records.meta(metaRootChecked)
	if err != nil {
		return err
	}

	if checked == nil && !t.RootIsClosed() {
		if policy.RootConfirmed == nil || !policy.RootConfirmed() {
			return nil
		}
		if err := t.narrowRoot(root, policy.Root); err != nil {
			return err
		}
		if t.RootIsClosed() {
			t.logger.Info("the tree's directory was more open than its original, and is narrowed", "dir", root.Path())
		} else {
			t.logger.Warn("the tree's directory is more open than its original, and cannot be narrowed: use chmod", "dir", root.Path())
		}
	}

	if checked == nil {
		err = t.records.setMeta(map[string][]byte{metaRootChecked: {1}})
	}
	t.accounts.rootChecked.Store(err == nil)
	return err
}

// RootIsClosed reports whether the tree's original directory is not public, and this one is no more open.
func (t *Tree) RootIsClosed() bool {
	st, original := t.accounts.root.Load(), t.AccessPolicy().Root
	return st != nil && !original.Absent() && !access.IsWider(st.Mode&^st.MaskOnly, original)
}

// narrowRoot gives the root the accounts of like, which may be absent, and removes the permissions that like lacks.
// A directory that belongs to another user than root keeps that user, who may be the gateway's.
func (t *Tree) narrowRoot(root vfs.FS, like manifest.Entry) error {
	st, err := root.Lstat("")
	if err != nil {
		return err
	}

	isNew := access.IsNewRoot(st.Mode)
	mode, o := st.Mode, vfs.Owner{}
	if isNew {
		mode &^= unix.S_ISVTX
	}
	if !like.Absent() && (isNew || access.IsWider(st.Mode, like)) {
		if isNew || st.UID == 0 {
			o.UID = cmp.Or(t.cfg.Owner.UID, t.idFor(root, access.Owner, access.Owner.Of(like)))
		}
		o.GID = cmp.Or(t.cfg.Owner.GID, t.idFor(root, access.Group, access.Group.Of(like)))
		mode &= like.Mode | 0o7700
		if o.GID == nil && access.Group.Of(like) != "" {
			mode = access.Narrow(mode)
		}
	}

	if err := root.Grant("", st, o, mode, 0); err != nil && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	t.noteRoot(root)
	return nil
}

func (t *Tree) noteRoot(root vfs.FS) {
	t.noteModes(root)
	t.noteRootMode(root)
}

func (t *Tree) noteRootMode(root vfs.FS) {
	if t.cfg.Access == nil {
		return
	}
	if st, err := root.Lstat(""); err == nil {
		t.accounts.root.Store(&st)
	}
}
