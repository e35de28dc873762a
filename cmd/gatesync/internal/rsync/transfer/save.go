package transfer

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/store/saved"
)

// savings counts what a run has saved in one data directory.
type savings struct{ files, edits, cost int64 }

// isEdit reports whether no copy has brought the content of an entry.
func (r *receiver) isEdit(old *existing) bool {
	return old.sum == "" || old.sum != r.records.Brought[old.Path].Sum || r.restores
}

// save saves or backs up entries that are about to be deleted (leaving) or replaced, and marks those that must stay.
// Content that a copy has brought is not saved if it only gets a new version.
func (r *receiver) save(entries []*existing, leaving bool) {
	var backups, edits, brought []*existing
	for _, old := range entries {
		switch next := r.byPath[old.Path]; {
		case r.backsUp(old, leaving):
			backups = append(backups, old)
		case r.NoSave || !old.IsFile() && !old.IsLink():
		case r.data.path == "":
			old.unsaved = errUnsaved("neither HOME nor TMPDIR is writable")
		case r.isEdit(old):
			edits = append(edits, old)
		case next == nil || next.kind() != old.kind():
			brought = append(brought, old)
		}
	}
	var lost []string
	for _, old := range slices.Concat(r.saveEdits(edits, leaving), r.saveIn(r.data.path, brought, false, leaving)) {
		old.unsaved = errUnsaved("there is too little space")
		if !r.restores && (leaving || !r.isEdit(old)) {
			old.unsaved, lost = nil, append(lost, old.Path)
		}
	}
	if len(lost) > 0 {
		r.report.text(Warned, "%d of the deleted files have no saved copy, such as %s, because there is too little space for saved copies; "+
			"--no-save turns them off", len(lost), lost[0])
	}
	r.backUp(backups, leaving)
}

func errUnsaved(why string) error {
	return fmt.Errorf("it stays, because no saved copy can be made (%s); move it away, exclude it, or add --no-save", why)
}

// saveEdits also uses the temporary files of another file system. It returns the entries for which there is no room.
func (r *receiver) saveEdits(edits []*existing, leaving bool) []*existing {
	if edits = r.saveIn(r.data.path, edits, true, leaving); len(edits) == 0 {
		return nil
	}
	spare := r.temporaryDataDir(filepath.Base(r.data.records))
	if spare == "" || sameDisk(spare, r.data.path) || os.WriteFile(spare+"/"+lockName, nil, 0o600) != nil {
		return edits
	}
	r.records.Spare, r.dirty = spare, true
	return r.saveIn(spare, edits, true, leaving)
}

func isFull(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) }

// saveIn saves as many entries as the budget of a data directory allows, the smallest first, and returns the others.
func (r *receiver) saveIn(dataDir string, entries []*existing, edited, leaving bool) (rest []*existing) {
	if len(entries) == 0 {
		return nil
	}
	store, done := saved.Store(dataDir), r.saved[dataDir]
	budget := store.Budget()
	limit := budget.Limit(r.arrivingOn(dataDir))
	room := limit - done.cost
	if !edited {
		room -= budget.EarlierEdits(r.id, time.Now())
	} else if !leaving { // otherwise the run would fail
		room = max(room, budget.Free/2)
	}
	entries, rest, cost := fitting(entries, budget, room)
	if len(entries) == 0 {
		return rest
	}
	if !r.restores && cost <= limit {
		budget.Trim(limit-cost, r.id, time.Now())
	}
	origin := saved.Origin{Destination: []byte(r.root.real), KeepDirLinks: r.KeepDirLinks, InPlace: r.InPlace}
	if r.host.key != nil {
		origin.Within = []byte(cmp.Or(r.host.key.top, r.host.key.tree.Path)) // a restore has no top
	}
	batch, err := store.Begin(saved.Batch{Run: r.id, Edited: edited, Cost: cost}, origin)
	if err == nil {
		keeper{receiver: r}.keepIn(batch.Files(), nil, entries, leaving)
	}
	for _, old := range entries {
		if old.unsaved = cmp.Or(err, old.unsaved); isFull(old.unsaved) {
			rest = append(rest, old)
		} else if old.unsaved != nil {
			old.unsaved = errUnsaved(old.unsaved.Error())
		} else {
			done.files++
			if edited {
				done.edits++
			}
		}
	}

	done.cost += cost
	if done.files > r.saved[dataDir].files {
		r.saved[dataDir] = done
	} else {
		batch.RemoveIfEmpty()
	}
	return rest
}

// fitting divides entries into the smallest ones that have room with their directories, and the rest.
func fitting(entries []*existing, budget saved.Budget, room int64) (fit, rest []*existing, cost int64) {
	slices.SortFunc(entries, func(a, b *existing) int { return cmp.Compare(a.Size, b.Size) })
	dirs, n := map[string]bool{}, 0
	for next := 2 * budget.Cost(0); n < len(entries); n, cost = n+1, next {
		for dir, _ := split(entries[n].Path); !dirs[dir]; dir, _ = split(dir) {
			dirs[dir], next = true, next+budget.Cost(0)
		}
		if next += budget.Cost(entries[n].Size); next > room {
			break
		}
	}
	slices.SortFunc(entries[:n], func(a, b *existing) int { return strings.Compare(a.Path, b.Path) })
	return entries[:n], entries[n:], cost
}

func sameDisk(a, b string) bool {
	_, one, errA := look(unix.AT_FDCWD, a, true)
	_, other, errB := look(unix.AT_FDCWD, b, true)
	return errA == nil && errB == nil && one.ID.Dev == other.ID.Dev
}

// arrivingOn returns how many bytes the run has yet to write to the file system of a directory.
func (r *receiver) arrivingOn(dir string) int64 {
	if r.arriving > 0 && sameDisk(dir, r.root.real) {
		return r.arriving
	}
	return 0
}

// makeRoom lets saved files expire, and give way to arriving content. Only a failed write shows a quota.
func (r *receiver) makeRoom(overQuota bool) {
	for _, dir := range []string{r.data.path, r.records.Spare} {
		if dir == "" || r.restores || dir != r.data.path && !isPrivate(filepath.Dir(dir)) {
			continue
		}
		budget := saved.Store(dir).Budget()
		if overQuota && sameDisk(dir, r.root.real) {
			budget.YieldToQuota(r.id, time.Now())
		} else {
			budget.MakeRoom(r.arrivingOn(dir), r.id, time.Now())
		}
	}
}

func (r *receiver) reportSaved() {
	for dir, done := range r.saved {
		r.report(Event{What: Restorable, Count: done.files, Edits: done.edits, Text: dir, Topic: r.id})
		if done.edits > 0 {
			r.report(Event{What: Saved, Count: done.edits, Text: dir})
		}
	}
}

// vacate returns what is at a path now, or an error if that must not be replaced. It saves a write that came after the survey.
func (r *receiver) vacate(path string, surveyed *existing) (*existing, error) {
	now, err := r.root.look(path)
	switch {
	case now == nil:
		return nil, err
	case surveyed != nil && now.stamp == surveyed.stamp:
		return now, surveyed.unsaved
	}

	r.identify(now)
	if surveyed != nil && now.sum != "" && now.sum == surveyed.sum {
		return now, surveyed.unsaved
	}
	r.save([]*existing{now}, r.byPath[path] == nil)
	return now, now.unsaved
}
