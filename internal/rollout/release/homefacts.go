package release

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/versioned"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/rollout/home"
	"github.com/gatesync/gatesync/internal/rollout/serving"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/deletions"
)

// This file finds what the content of a local edit, the log and the other nodes say about it.

// returnPeriod is for how long after a deletion a new file may be the next version of the deleted one.
const returnPeriod = 5 * time.Minute

// fileFacts remembers what was read from content, because each round asks again.
type fileFacts struct {
	replaces  map[[2]manifest.Digest]bool
	malformed map[manifest.Change]bool
}

func (g *Gate) describeEdits(ctx context.Context, edits []artifact.LocalEdit) []home.Edit {
	known := &g.judging.known
	isJudged := g.JudgesEdits() && g.cfg.CanaryProtects()
	others := g.cfg.SaidByOthers()
	earliest := slices.MinFunc(edits, func(a, b artifact.LocalEdit) int { return a.Since.Compare(b.Since) }).Since
	recent := g.changesSince(lists.Earliest(earliest, time.Now().Add(-returnPeriod)))
	view, _ := g.Log.View(g.cfg.Tree)
	added, commands := addedAmong(edits), g.awaitingCommands()

	all := lists.Map(edits, func(e artifact.LocalEdit) home.Edit {
		described := home.Edit{LocalEdit: e}
		for _, c := range lists.Filter(commands, func(c *awaiting) bool { return c.covers(e) }) {
			described.IsAsked = true
			described.IsOverdue = described.IsOverdue || time.Since(lists.Latest(c.since, g.judging.servedAt)) >= serving.LaunchTime
		}
		if e.New.Absent() {
			described.Successors = g.successorsOf(ctx, e, added, known)
		}

		described.IsRepair = isRepair(e, others, recent, view.Manifest)
		if e.IsHeld {
			described.IsSuperseded = e.New.HasContent() && g.isSuperseded(ctx, e, recent, known)
		} else {
			described.NeedsNoJudge = !isJudged || makesWay(e, others)
			described.IsMalformed = isJudged && g.isMalformed(e, known)
		}
		return described
	})

	g.mu.Lock()
	notes := g.facts.Disk.Notes
	g.mu.Unlock()
	heldByCheck := notes.HeldByCheck()

	markMayBeReplaced(all, heldByCheck, view.Manifest)
	home.SetNeeds(all, g.needsAmong(edits, heldByCheck, view))
	return all
}

// markMayBeReplaced sets home.Edit.MayBeReplaced.
func markMayBeReplaced(edits []home.Edit, heldByCheck []manifest.Change, committed *manifest.Manifest) {
	var missing, refused []deletions.File
	for _, e := range edits {
		switch {
		case e.New.Absent():
			missing = append(missing, deletions.File{Path: e.Path})
		case e.IsMalformed && e.Old.Absent():
			refused = append(refused, deletions.File{Path: e.Path})
		}
	}
	for _, c := range heldByCheck {
		if c.New.IsLeaf() && committed.Entry(c.Path).Absent() {
			refused = append(refused, deletions.File{Path: c.Path})
		}
	}

	related := deletions.Related(missing, refused)
	for i, e := range edits {
		edits[i].MayBeReplaced = related[e.Path] != ""
	}
}

// needsAmong returns the needs of each path. What a rollout still tries defines nothing, because it may be taken back.
func (g *Gate) needsAmong(edits []artifact.LocalEdit, heldByCheck []manifest.Change, view manifest.View) map[manifest.Path][]artifact.Need {
	if g.cfg.Needs == nil {
		return nil
	}

	var changes []manifest.Change
	missed := map[manifest.Path]string{}
	newestFirst := slices.SortedStableFunc(slices.Values(edits), func(a, b artifact.LocalEdit) int { return b.Since.Compare(a.Since) })
	for _, e := range newestFirst { // a correction may lie beside the refused file
		changes = append(changes, manifest.Change{Path: e.Path, New: e.New})
		if e.Lacks != "" {
			missed[e.Path] = e.Lacks
		}
	}

	changes = append(changes, heldByCheck...)
	if len(changes)+len(missed) < 2 {
		return nil
	}

	if view.Rollout != nil {
		commits, _ := g.Log.Since(g.cfg.Tree, view.Rollout.Base) // the log keeps the commits of a rollout
		view = view.Before(view.Rollout.Base, commits)
	}
	return g.cfg.Needs(view.Manifest, changes, missed)
}

// datedChange is a committed change with the time of its commit.
type datedChange struct {
	manifest.Committed
	at time.Time
}

// changesSince returns the changes of the tree's last revisions that are not older than some time.
func (g *Gate) changesSince(since time.Time) (changes []datedChange) {
	const lookBack = 64
	view, _ := g.Log.View(g.cfg.Tree)
	commits, isWhole := g.Log.Since(g.cfg.Tree, max(view.Revision, lookBack)-lookBack)
	if !isWhole {
		commits, _ = g.Log.Since(g.cfg.Tree, max(view.Revision, 1)-1)
	}

	for _, c := range commits {
		at := time.Unix(0, c.Time)
		if !at.Before(since) && len(c.Changes) <= maxTimedPaths {
			changes = append(changes, lists.Map(c.Changes, func(ch manifest.Committed) datedChange { return datedChange{ch, at} })...)
		}
	}
	return changes
}

// makesWay reports whether an edit deletes a file whose next version waits on another node, and has shown no fault there.
// All gateways then exchange the two in one poll.
func makesWay(e artifact.LocalEdit, others []artifact.Summary) bool {
	return e.New.Absent() && slices.ContainsFunc(others, func(said artifact.Summary) bool {
		next, isThere := lists.Find(said.Unsent, func(u artifact.Unsent) bool { return u.Path != e.Path && versioned.Same(u.Path, e.Path) })
		isFault := func(it artifact.Item) bool {
			return it.Path == string(next.Path) && it.State == artifact.Refused && !it.AwaitsDeletion
		}
		return isThere && !slices.ContainsFunc(said.Items, isFault)
	})
}

// isRepair returns home.Edit.IsRepair.
func isRepair(e artifact.LocalEdit, others []artifact.Summary, recent []datedChange, committed *manifest.Manifest) bool {
	if e.New.Absent() {
		return false
	}

	mayServe := func(said artifact.Summary) bool {
		return !slices.ContainsFunc(said.Lacks, func(l artifact.Lack) bool { return l.Path == string(e.Path) })
	}
	if !e.Old.Absent() {
		return len(others) > 0 && !slices.ContainsFunc(others, mayServe)
	}

	for _, ch := range slices.Backward(recent) {
		if versioned.Same(ch.Path, e.Path) && (ch.New.IsLeaf() || ch.Old.Entry.IsLeaf()) {
			return ch.New.Absent() && time.Since(ch.at) < returnPeriod && !hasVersionOf(committed, e.Path)
		}
	}
	return false
}

// hasVersionOf reports whether a tree has a file that differs from one at most in its version.
func hasVersionOf(tree *manifest.Manifest, file manifest.Path) (has bool) {
	tree.Under(file.Dir(), func(p manifest.Path, _ manifest.Node) bool {
		has = versioned.Same(p, file)
		return !has
	})
	return has
}

// isMalformed reports whether gatesync's own check refuses a file. That check names the line, and needs no poll.
func (g *Gate) isMalformed(e artifact.LocalEdit, known *fileFacts) bool {
	if g.judge == nil || g.judge.own == nil || !e.New.HasContent() || g.judge.own.FormatOf(e.Path) == nil {
		return false
	}

	change := manifest.Change{Path: e.Path, New: e.New}
	isMalformed, isKnown := known.malformed[change]
	if !isKnown {
		var refusal strings.Builder
		isMalformed = g.judge.judgeFile(change, false, &refusal) == nil && refusal.Len() > 0
		remember(&known.malformed, change, isMalformed)
	}
	return isMalformed
}

// additions has the new units among some edits.
type additions struct {
	byApplication map[string][]artifact.LocalEdit
	byDir         map[manifest.Path][]artifact.LocalEdit // those that are files
}

// applicationOf returns a name that all versions of an edit's unit share.
func applicationOf(e artifact.LocalEdit) string {
	name, _ := versioned.Split(string(e.Unit.Path))
	return cmp.Or(e.Unit.Application, path.Join(string(e.Unit.Path.Dir()), name+path.Ext(string(e.Unit.Path))))
}

func addedAmong(edits []artifact.LocalEdit) additions {
	added := additions{map[string][]artifact.LocalEdit{}, map[manifest.Path][]artifact.LocalEdit{}}
	for _, e := range edits {
		if !e.Old.Absent() || e.New.Absent() || e.Path != e.Unit.Path {
			continue
		}

		application := applicationOf(e)
		added.byApplication[application] = append(added.byApplication[application], e)
		if e.New.HasContent() {
			added.byDir[e.Path.Dir()] = append(added.byDir[e.Path.Dir()], e)
		}
	}
	return added
}

// successorsOf returns the new units that take the place of a deleted file, or of the folder that it was in.
func (g *Gate) successorsOf(ctx context.Context, deletion artifact.LocalEdit, added additions, known *fileFacts) []manifest.Path {
	successors := added.byApplication[applicationOf(deletion)]
	if neighbours := added.byDir[deletion.Path.Dir()]; len(successors) == 0 && len(neighbours) <= maxTimedPaths {
		successors = lists.Filter(neighbours, func(e artifact.LocalEdit) bool {
			return g.replaces(ctx, manifest.Change{Path: e.Path, New: e.New}, manifest.Change{Path: deletion.Path, New: deletion.Old}, known)
		})
	}
	return lists.Map(successors, func(e artifact.LocalEdit) manifest.Path { return e.Path })
}

// isSuperseded reports whether another version of a held file's application was committed after its edit.
func (g *Gate) isSuperseded(ctx context.Context, held artifact.LocalEdit, recent []datedChange, known *fileFacts) bool {
	return slices.ContainsFunc(recent, func(ch datedChange) bool {
		isLaterFile := ch.at.After(held.Since) && ch.New.HasContent() && ch.Path != held.Path && ch.Path.Dir() == held.Path.Dir()
		return isLaterFile && g.replaces(ctx, manifest.Change{Path: ch.Path, New: ch.New}, manifest.Change{Path: held.Path, New: held.New}, known)
	})
}

// replaces reports whether a file is a version of an earlier one's application that cannot run beside it.
func (g *Gate) replaces(ctx context.Context, later, earlier manifest.Change, known *fileFacts) bool {
	if g.cfg.Superseded == nil || !earlier.New.HasContent() || !g.cfg.Has(later.New.Digest) {
		return false
	}

	pair := [2]manifest.Digest{later.New.Digest, earlier.New.Digest}
	replaces, isKnown := known.replaces[pair]
	if !isKnown {
		replaces = g.cfg.Superseded(ctx, earlier, []manifest.Change{later})
		remember(&known.replaces, pair, replaces)
	}
	return replaces
}

func remember[K comparable](answers *map[K]bool, question K, answer bool) {
	if *answers == nil {
		*answers = map[K]bool{}
	}
	(*answers)[question] = answer
}
