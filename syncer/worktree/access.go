package worktree

import (
	"cmp"
	"errors"
	"io/fs"
	"sync"
	"sync/atomic"

	"github.com/gatesync/gatesync/internal/host/access"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// accounts is what a Tree knows about users and groups. Safe for concurrent use.
type accounts struct {
	names       access.Names
	uid, gid    uint32                   // of the daemon
	root        atomic.Pointer[vfs.Stat] // of the root that was opened last
	rootChecked atomic.Bool              // see metaRootChecked
	canChown    sync.Map                 // localID to bool
	substitutes substitutes
	troubles    accessTroubles
	modes       unknownModes
}

type localID struct {
	class access.Class
	id    uint32
}

// pick returns the value for a class.
func pick[T any](c access.Class, owner, group T) T {
	if c == access.Owner {
		return owner
	}
	return group
}

func classes() [2]access.Class { return [2]access.Class{access.Owner, access.Group} }

// AccessPolicy returns the present rules for access and times.
func (t *Tree) AccessPolicy() access.Policy {
	if t.cfg.Access == nil {
		return access.Policy{Level: access.ModeOnly}
	}
	return t.cfg.Access()
}

// isUsual reports whether an id is that of root, the daemon, the tree's directory or the setting `owner`.
func (t *Tree) isUsual(c access.Class, id uint32) bool {
	set, root := pick(c, t.cfg.Owner.UID, t.cfg.Owner.GID), t.accounts.root.Load()
	return id == 0 || id == pick(c, t.accounts.uid, t.accounts.gid) || set != nil && id == *set ||
		root != nil && id == pick(c, root.UID, root.GID)
}

// takesName reports whether this node gives a file to an account that its entry names.
func (t *Tree) takesName(c access.Class, e manifest.Entry) bool {
	return t.choosesAccount(c) && t.AccessPolicy().Replicates(c, e)
}

// choosesAccount reports whether this node may give files to any account of a class. A daemon that writes through
// the gateway's group must keep that group.
func (t *Tree) choosesAccount(c access.Class) bool {
	return pick(c, t.cfg.Owner.UID, t.cfg.Owner.GID) == nil && !t.groupWrite.Load()
}

// belongsTo reports whether a file has exactly this account.
func (t *Tree) belongsTo(st vfs.Stat, c access.Class, name manifest.Account) bool {
	id, known := t.accounts.names.ID(c, name)
	return known && id == pick(c, st.UID, st.GID)
}

// accountOf returns the replicated account of a file. It stays that of the ancestor while the file has
// the id that this node uses for it.
func (t *Tree) accountOf(c access.Class, st vfs.Stat, was manifest.Entry, policy access.Policy) (name manifest.Account) {
	id, existed := pick(c, st.UID, st.GID), st.Kind == was.Kind
	if existed {
		name = c.Of(was)
	}
	if !policy.Replicates(c, manifest.Entry{Kind: st.Kind, Mode: t.modeOf(st, was)}) {
		return name
	}
	want, known := t.accounts.names.ID(c, name)
	usual := t.isUsual(c, id)
	// While a directory service is down, neither the name nor the id is known.
	unknown := !known && (usual || name.Required() && t.accounts.names.Account(c, id, true).Name() == "")
	if existed && (known && want == id || unknown || t.accounts.substitutes.has(c, name, id)) {
		return name
	}
	return t.accounts.names.Account(c, id, usual)
}

// withAttributes returns the entry that a look has found, with its accounts, its mask and its touches.
func (t *Tree) withAttributes(e manifest.Entry, st vfs.Stat, at loop.LookAt) manifest.Entry {
	if e.Kind != manifest.File && e.Kind != manifest.Dir {
		return e
	}
	policy, was := t.AccessPolicy(), at.Was
	e = e.WithAccounts(t.accountOf(access.Owner, st, was.Entry, policy), t.accountOf(access.Group, st, was.Entry, policy))
	e.Touches = 0
	if e.SameContent(was.Entry) {
		e.Touches = was.Entry.Touches
		if isTouched(st, was) && policy.Supported && policy.Touch != nil && policy.Touch.Match(at.Path, false) {
			e.Touches = max(e.Touches+1, 1)
		}
	}
	switch {
	case t.hasUnknownModes() && e.Kind == was.Entry.Kind:
		e.ACLMask = was.Entry.ACLMask
	case policy.Masks && t.maskDiffers(st, e.Mode, was.Entry.ACLMask):
		e.ACLMask = uint8(st.MaskOnly) | manifest.ExactMask
	case policy.Masks && e.Kind == was.Entry.Kind && (e.Mode^was.Entry.Mode)&0o070 == 0:
		e.ACLMask = was.Entry.ACLMask // also without an access list, or the nodes would undo each other's masks
	case policy.Supported:
		e.ACLMask = uint8(st.MaskOnly)
	}
	return e
}

// maskDiffers reports whether a file has an access list whose mask adds something else to a mode than mask does.
func (t *Tree) maskDiffers(st vfs.Stat, mode uint32, mask uint8) bool {
	return st.HasACL && !t.hasUnknownModes() && (st.MaskOnly^uint32(mask))&0o070&^t.diskMode(manifest.Entry{Mode: mode}) != 0
}

// lacksMask reports whether the access list of a file still has to get the mask of an entry.
func (t *Tree) lacksMask(st vfs.Stat, e manifest.Entry) bool {
	return t.maskDiffers(st, e.Mode, e.ACLMask) && (e.ACLMask&manifest.ExactMask != 0 || uint32(e.ACLMask)&^st.MaskOnly != 0)
}

// keepsAccounts reports whether a file has the accounts of its ancestor.
func (t *Tree) keepsAccounts(st vfs.Stat, was manifest.Entry) bool {
	policy := t.AccessPolicy()
	owner, group := was.Accounts()
	return st.Kind == manifest.Symlink ||
		t.accountOf(access.Owner, st, was, policy) == owner && t.accountOf(access.Group, st, was, policy) == group
}

// idFor returns the id of an account, or nil if this node lacks it or may not give files to it.
func (t *Tree) idFor(root vfs.FS, c access.Class, name manifest.Account) *uint32 {
	id, known := t.accounts.names.ID(c, name)
	if !known {
		return nil
	}
	return t.ifGivable(root, c, id)
}

func (t *Tree) ifGivable(root vfs.FS, c access.Class, id uint32) *uint32 {
	can, tried := t.accounts.canChown.Load(localID{c, id})
	if !tried {
		var err error
		if can, err = root.CanGive(pick(c, vfs.Owner{UID: &id}, vfs.Owner{GID: &id})); err == nil {
			t.accounts.canChown.Store(localID{c, id}, can)
		}
	}
	if !can.(bool) {
		return nil
	}
	return &id
}

// ownerFor returns the ids for an entry that replaces old.
func (t *Tree) ownerFor(root vfs.FS, e, old manifest.Entry) (o vfs.Owner) {
	for _, c := range classes() {
		if c.Of(e) == "" || !t.takesName(c, e) {
			continue
		}
		id := t.idFor(root, c, c.Of(e))
		if top := t.accounts.root.Load(); id == nil && top != nil && c.Of(old).Required() && c.Of(old) != c.Of(e) {
			// The former account must lose its access.
			id = cmp.Or(t.ifGivable(root, c, pick(c, top.UID, top.GID)), new(pick(c, t.accounts.uid, t.accounts.gid)))
		}
		*pick(c, &o.UID, &o.GID) = id
	}
	return o
}

// modeFor is diskMode without the permissions that would go to a wrong group. On a mount the mode stays,
// because its other nodes would take another one for an edit.
func (t *Tree) modeFor(root vfs.FS, e manifest.Entry) uint32 {
	group := access.Group.Of(e)
	if group.Required() && t.takesName(access.Group, e) && !t.hooks.Shared() && t.idFor(root, access.Group, group) == nil {
		return access.Narrow(e.Mode)
	}
	return t.diskMode(e)
}

// owning returns the root that gives a new file the accounts of a job.
func (a *applier) owning(j *stepJob) vfs.FS {
	if o := a.t.ownerFor(a.fs, j.step.New.Entry, j.step.Expect.Entry); o != (vfs.Owner{}) {
		return a.fs.As(o)
	}
	return a.fs
}

// grant gives a path the accounts, the mode and the mask of an entry. Setuid, setgid and sticky stay as they are.
func (t *Tree) grant(root vfs.FS, p manifest.Path, st vfs.Stat, e, old manifest.Entry) error {
	mode, mask := t.plainMode(st)&^0o777|t.modeFor(root, e), uint32(e.ACLMask)&0o070
	if e.ACLMask&manifest.ExactMask == 0 && (st.Mode&^st.MaskOnly^mode)&0o070 == 0 {
		mask |= st.MaskOnly
	}
	return root.Grant(p, st, t.ownerFor(root, e, old), mode, mask)
}

// completeAccess gives the path of a finished step the accounts and the mask that it still lacks, and records
// the substitutes that remain. It returns the stamp afterwards.
func (a *applier) completeAccess(j *stepJob, stamp loop.Stamp) (_ loop.Stamp, err error) {
	t, p, e := a.t, j.step.Path, j.step.New.Entry
	if e == e.Bare() && !t.hasUnknownModes() { // it names no account and no mask
		return stamp, nil
	}

	st := j.placedStat
	if st.Kind == 0 || e.ACLMask != 0 {
		if st, err = a.fs.Lstat(p); err != nil {
			return stamp, nil //nolint:nilerr // the next look finds out what has happened
		}
	}
	if st.Ino != stamp.Ino {
		return stamp, nil // another file has taken the path
	}

	if a.lacksAccess(j, st) {
		if err := t.grant(a.fs, p, st, e, j.step.Expect.Entry); err != nil && !errors.Is(err, fs.ErrPermission) {
			return stamp, err
		}
		if st, err = a.fs.Lstat(p); err != nil {
			return stamp, err
		}
		j.treeChanged = true
		stamp.Racy = st.Kind == manifest.File
	}

	err = t.recordSubstitutes(st, e)
	t.NoteAccess(p, st, e)
	return stamp, err
}

// lacksAccess reports whether a placed file differs from its entry in the owner, the group or the mask,
// or gives the rights of the entry's group to another one.
func (a *applier) lacksAccess(j *stepJob, st vfs.Stat) bool {
	t, e := a.t, j.step.New.Entry
	wanted := t.ownerFor(a.fs, e, j.step.Expect.Entry)
	wrongOwner := wanted.UID != nil && *wanted.UID != st.UID
	wrongGroup := wanted.GID != nil && *wanted.GID != st.GID

	notNarrowed := st.Mode&0o777 == e.Mode && e.Mode&^t.modeFor(a.fs, e) != 0
	tooOpen := notNarrowed && !t.belongsTo(st, access.Group, access.Group.Of(e))
	return wrongOwner || wrongGroup || t.lacksMask(st, e) || tooOpen
}

// recordSubstitutes records which accounts a file has in place of those that its entry names.
func (t *Tree) recordSubstitutes(st vfs.Stat, e manifest.Entry) (err error) {
	lacksRights := e.Mode&^(st.Mode&^st.MaskOnly) != 0
	for _, class := range classes() {
		name := class.Of(e)
		if name == "" || t.belongsTo(st, class, name) {
			continue
		}
		narrowed := class == access.Group && name.Required() && lacksRights
		used := substitute{class, name, pick(class, st.UID, st.GID), narrowed}
		err = errors.Join(err, t.accounts.substitutes.add(t.records, used))
	}
	return err
}
