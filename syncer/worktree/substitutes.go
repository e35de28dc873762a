package worktree

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
	"sync"

	"github.com/gatesync/gatesync/internal/host/access"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

const metaSubstitutes = "substitutes"

// substitute is an id that files have on this node in place of the account that their entries name.
type substitute struct {
	Class    access.Class
	Name     manifest.Account
	ID       uint32
	Narrowed bool // the files have got a narrower mode because of it
}

// substitutes is the recorded list of them. It keeps a look from taking such an id for an edit, also after the account
// has been created. Safe for concurrent use.
type substitutes struct {
	mu   sync.Mutex
	list []substitute // replaced, never changed
}

func (s *substitutes) load(r *records) error {
	value, err := r.meta(metaSubstitutes)
	if value == nil {
		return err
	}
	return json.Unmarshal(value, &s.list)
}

func (s *substitutes) all() []substitute {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.list
}

func (s *substitutes) has(c access.Class, name manifest.Account, id uint32) bool {
	return slices.ContainsFunc(s.all(), func(one substitute) bool { return one.Class == c && one.Name == name && one.ID == id })
}

// mayNarrow reports whether files of this group may have got a narrower mode here.
func (s *substitutes) mayNarrow(group manifest.Account) bool {
	return slices.ContainsFunc(s.all(), func(one substitute) bool { return one.Narrowed && one.Name == group })
}

func (s *substitutes) add(r *records, one substitute) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.list, one) {
		return nil
	}
	return s.save(r, append(slices.Clone(s.list), one))
}

func (s *substitutes) remove(r *records, one substitute) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.save(r, slices.DeleteFunc(slices.Clone(s.list), func(other substitute) bool { return other == one }))
}

func (s *substitutes) save(r *records, list []substitute) error {
	value, err := json.Marshal(list)
	if err == nil {
		err = r.setMeta(map[string][]byte{metaSubstitutes: value})
	}
	if err == nil {
		s.list = list
	}
	return err
}

// RepairAccess looks up all accounts again, and gives files to those that this node can set by now.
func (t *Tree) RepairAccess() error {
	t.accounts.names.Forget()
	g, done, err := t.root.Borrow()
	if err != nil {
		return err
	}
	defer done()
	if !t.AccessPolicy().Root.Absent() {
		err = t.finishRoot(g.FS)
		if !t.hooks.Shared() {
			t.noteRootMode(g.FS)
		}
	}
	err = errors.Join(err, t.noteRootAccess(g.FS, t.AccessPolicy().Root))
	for _, s := range t.accounts.substitutes.all() {
		if t.hooks.MayWrite() == nil && t.choosesAccount(s.Class) && t.AccessPolicy().Level != access.ModeOnly &&
			t.idFor(g.FS, s.Class, s.Name) != nil {
			err = errors.Join(err, t.replaceSubstitute(g.FS, s))
		}
	}
	return err
}

// replaceSubstitute repairs the files that have a substitute. It forgets the substitute if it finds none.
func (t *Tree) replaceSubstitute(root vfs.FS, s substitute) error {
	agreed := manifest.New()
	failed := t.records.each(bucketAncestor, func(key, value []byte) error {
		a, err := decodeAncestor(value)
		if err == nil && s.Class.Of(a.Entry) == s.Name && t.takesName(s.Class, a.Entry) {
			agreed.Set(manifest.Path(key), a.Node())
		}
		return err
	})
	used := false
	for p, n := range agreed.All {
		if t.Ignores(p, n.Entry.IsDir()) {
			continue
		}
		st, err := root.Lstat(p)
		if err == nil && st.Kind == n.Entry.Kind && pick(s.Class, st.UID, st.GID) == s.ID {
			used = true
			if t.modeOf(st, n.Entry) == n.Entry.Mode {
				err = t.grant(root, p, st, n.Entry, n.Entry)
				t.hooks.Unseen(p)
			}
		}
		if !errors.Is(err, fs.ErrNotExist) {
			failed = cmp.Or(failed, err)
		}
	}
	if used || failed != nil {
		return failed
	}
	return t.accounts.substitutes.remove(t.records, s)
}
