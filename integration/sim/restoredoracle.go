package sim

import (
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/members/recommit"
	"github.com/gatesync/gatesync/manifest"
)

// adoptPast tells the oracles of the restored world about the unsent writes of an intact node, and about the lost versions
// that may leave a disk because a later one of that node's log has replaced them.
func (r *restore) adoptPast(back *returning) {
	for _, wr := range r.today.ledger.writes {
		isUnsent := r.today.oracle.seen[wr.digest] == 0 && wr.inode.text == wr.text
		if wr.node == back.node && isUnsent && back.disk.hasText(wr.text) {
			r.ledger.writes, r.ledger.byFile[wr.fileVersion] = append(r.ledger.writes, wr), wr
			wr.since = r.oracle.last
		}
	}

	lost, _ := back.old.Since(treeName, r.shared)
	versions := map[manifest.Path][]manifest.Entry{}
	for _, c := range lost {
		for _, ch := range c.Changes {
			if isKnown := !ch.New.HasContent() || back.store.has(ch.New.Digest); isKnown {
				r.outdated[ch.Path] = append(r.outdated[ch.Path], versions[ch.Path]...)
			}
			versions[ch.Path] = append(versions[ch.Path], ch.New)
		}
	}
}

// laterWork returns the commits of the restored cluster that repeat no lost ones.
func (r *restore) laterWork() []manifest.Commit {
	commits, _ := r.oracle.machine.Since(treeName, r.shared)
	return lists.Filter(commits, func(c manifest.Commit) bool { return c.Origin != recommit.Origin() })
}

// checkPlan checks that some changes undo no later work, and have each lost revision whole or not at all.
func (r *restore) checkPlan(back *returning, plan recommit.Plan) {
	now := r.oracle.view().Manifest
	planned := map[manifest.Path]manifest.Entry{}
	for _, c := range plan.Changes {
		planned[c.Path] = c.New
	}

	lost, _ := back.old.Since(treeName, r.shared)
	for _, c := range r.laterWork() {
		for _, ch := range c.Changes {
			_, isPlanned := planned[ch.Path]
			isOwnWork := !ch.New.IsDir() && now.Entry(ch.Path).Same(ch.New) && (ch.New.Absent() || !hasVersion(lost, ch.Path, ch.New))
			if isPlanned && isOwnWork {
				r.fail("NoLoss: node %d undoes revision %d in %q", back.index, c.Revision, ch.Path)
			}
		}
	}

	after := func(p manifest.Path) manifest.Entry {
		if e, isPlanned := planned[p]; isPlanned {
			return e
		}
		return now.Entry(p)
	}
	for i, c := range lost {
		others := slices.Concat(lost[:i], lost[i+1:])
		returns := slices.ContainsFunc(c.Changes, func(ch manifest.Committed) bool {
			e, isPlanned := planned[ch.Path]
			return isPlanned && e.Same(ch.New) && !hasVersion(others, ch.Path, e)
		})
		for _, ch := range c.Changes {
			isBack := hasVersion(lost[i:], ch.Path, after(ch.Path)) || ch.New.IsDir() && after(ch.Path).IsDir()
			if returns && !isBack {
				r.fail("Gateway: node %d brings back its revision %d without %q", back.index, c.Revision, ch.Path)
			}
		}
	}

	r.checkVersions(now, plan.Changes)
	r.checkKeepsAVersion(back, after)
}

// checkKeepsAVersion checks that an application which both logs have is still there after the lost revisions.
func (r *restore) checkKeepsAVersion(back *returning, after func(manifest.Path) manifest.Entry) {
	old, _ := back.old.View(treeName)
	inOld, inPresent := releasesIn(old.Manifest), releasesIn(r.oracle.view().Manifest)

	lost, _ := back.old.Since(treeName, r.shared)
	all := slices.Clone(inPresent)
	for _, c := range lost {
		all = append(all, lists.Map(c.Changes, func(ch manifest.Committed) manifest.Path { return ch.Path })...)
	}

	isLeft := slices.ContainsFunc(all, func(p manifest.Path) bool { return isRelease(p) && after(p).IsLeaf() })
	if len(inOld) > 0 && len(inPresent) > 0 && !isLeft {
		r.fail("Gateway: node %d deletes %q without bringing %q", back.index, inPresent, inOld)
	}
}

func isRelease(p manifest.Path) bool { return strings.HasPrefix(string(p), releaseName) }

func releasesIn(tree *manifest.Manifest) (paths []manifest.Path) {
	for p := range tree.All {
		if isRelease(p) {
			paths = append(paths, p)
		}
	}
	return paths
}

// checkVersions checks that some changes add no version of the application beside one that later work has released.
func (r *restore) checkVersions(now *manifest.Manifest, changes []manifest.Change) {
	addsVersion := slices.ContainsFunc(changes, func(c manifest.Change) bool { return isRelease(c.Path) && c.Expect == 0 && c.New.IsLeaf() })

	for _, c := range r.laterWork() {
		for _, ch := range c.Changes {
			isLaterRelease := isRelease(ch.Path) && ch.Old.Entry.Absent() && !r.today.oracle.hasHeld(ch.Path, ch.New)
			if addsVersion && isLaterRelease && now.Entry(ch.Path).IsLeaf() {
				r.fail("Gateway: an older version returns beside %q", ch.Path)
			}
		}
	}
}

func hasVersion(commits []manifest.Commit, p manifest.Path, e manifest.Entry) bool {
	return slices.ContainsFunc(commits, func(c manifest.Commit) bool {
		return slices.ContainsFunc(c.Changes, func(ch manifest.Committed) bool { return ch.Path == p && ch.New.Same(e) })
	})
}

// checkAcknowledged checks that each file of the newest old log has been in the restored cluster's tree, or is a saved copy.
// Each of its deletions has been there too, unless later work has written the path, or a copy says that the file is back.
func (r *restore) checkAcknowledged() {
	var copies []recommit.Copy
	for _, back := range r.away {
		copies = append(copies, back.copies...)
	}
	since, _ := r.oracle.machine.Since(treeName, r.shared)
	newest, _ := r.newestOldLog().View(treeName)

	manifest.Diff(r.oracle.view().Before(r.shared, since).Manifest, newest.Manifest, func(p manifest.Path, was, is manifest.Node) {
		isSaved := slices.ContainsFunc(copies, func(c recommit.Copy) bool {
			return c.Path == p && (c.Entry.SameContent(is.Entry) || c.WasDeleted && !is.Entry.IsLeaf())
		})
		isChangedSince := slices.ContainsFunc(since, func(c manifest.Commit) bool {
			return slices.ContainsFunc(c.Changes, func(ch manifest.Committed) bool { return ch.Path == p })
		})

		switch {
		case isSaved:
		case is.Entry.IsLeaf() && !r.oracle.hasHeld(p, is.Entry):
			r.fail("NoLoss: %q was acknowledged as %s, which is neither in the tree nor a saved copy", p, is.Entry)
		case was.Entry.IsLeaf() && !is.Entry.IsLeaf() && !isChangedSince:
			r.fail("NoLoss: the deletion of %q was acknowledged, and the file is back without a word", p)
		}
	})
}

// offlineEdit is what somebody has left at a path of an intact node before its daemon was back. The zero value is none.
type offlineEdit struct {
	path  manifest.Path
	entry manifest.Entry
	since manifest.Revision
}

// editWhileDown changes, deletes or writes again a path of the lost revisions on which that disk and the cluster agree.
func (r *restore) editWhileDown(back *returning) offlineEdit {
	if back.disk.at["keep"] == nil { // its gateway has emptied the tree, so the guard holds deletions
		return offlineEdit{}
	}

	lost, _ := back.old.Since(treeName, r.shared)
	now := r.oracle.view().Manifest

	var agreed []manifest.Path
	for _, c := range lost {
		for _, ch := range c.Changes {
			onDisk := back.disk.at[ch.Path]
			isAtRest := onDisk == nil || onDisk.kind == manifest.File && onDisk.writers == 0
			isAgreed := onDisk.entry().Same(now.Entry(ch.Path)) && onDisk.entry().Same(back.saved.ancestors[ch.Path].Entry)
			if ch.Path.Dir() == "" && isAtRest && isAgreed && back.saved.followed >= r.oracle.last {
				agreed = append(agreed, ch.Path)
			}
		}
	}

	p, ok := someOf(r.world, agreed)
	if !ok {
		return offlineEdit{}
	}
	if back.disk.at[p] != nil && r.chance(0.5) {
		back.removeAll(p)
	} else {
		back.replace(p, r.text())
	}
	return offlineEdit{path: p, entry: back.disk.at[p].entry(), since: r.oracle.last}
}

func (r *restore) checkEdit(e offlineEdit) {
	since, _ := r.oracle.machine.Since(treeName, e.since)
	if e.path != "" && !hasVersion(since, e.path, e.entry) {
		r.fail("NoLoss: %q was left as %s while its daemon was down, and that was not committed", e.path, e.entry)
	}
}
