package home

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/unit"
	"github.com/gatesync/gatesync/manifest"
)

// This file finds what the content of a local edit, the log and the other nodes say about it.

// ReturnPeriod is for how long after a committed deletion a new file may be the next version of the deleted one.
const ReturnPeriod = 5 * time.Minute

// Edit is a local edit with what the node knows about its file.
type Edit struct {
	artifact.LocalEdit
	// Had and Has are the claims of the committed version and of the one on the disk.
	Had, Has []unit.Claim
	// Needs has what the other gateways would lack with this edit alone.
	Needs []artifact.Need

	// Fault is the reason for which gatesync's own check refuses the file, or "".
	Fault string
	// LacksFolder is set if the file's folder is new, and is loaded with it.
	LacksFolder bool

	// NeedsNoJudge is set if the edit has no other gateway to harm.
	NeedsNoJudge bool
	// IsRepair is set if the other gateways lack the service of a file. They can lose nothing by it, and should not wait for a poll here.
	IsRepair bool
	// IsOverdue is set if a command has waited for the edit for as long as a gateway takes to launch.
	IsOverdue bool
	// IsSuperseded is set if a later version of a held file is committed under another name.
	IsSuperseded bool

	// These describe a deletion.
	IsHarmless  bool // the other gateways lack the file's service, or have another version of it
	IsReplaced  bool // a later file with that service is committed
	IsOnTrial   bool // another node has committed the same deletion, and a rollout keeps that from this one
	IsTakenBack bool // that commit was undone
}

// Change is a committed change with the time of its commit.
type Change struct {
	manifest.Committed
	At time.Time
}

// Sources has what Describe reads.
type Sources struct {
	Now time.Time
	// Committed has the files of the newest revision, and Recent its last changes, the oldest first.
	Committed *manifest.Manifest
	Recent    []Change
	// Others has what the gateways of the other nodes have said.
	Others []artifact.Summary
	// IsJudged is set if the verdict of this gateway protects another one.
	IsJudged bool

	Claims unit.Reader
	// Fault returns Edit.Fault.
	Fault func(manifest.Path, manifest.Entry) string
}

// Describe returns the facts about some edits, except for their needs and the commands that wait.
// It leaves out the mass deletions that no edit replaces.
func Describe(edits []artifact.LocalEdit, s Sources) []Edit {
	d := describer{Sources: s, folders: map[manifest.Path]map[unit.Claim][]manifest.Path{}}
	d.isDeleted = map[manifest.Path]bool{}
	for _, e := range edits {
		d.isDeleted[e.Path] = e.New.Absent()
	}

	isClaimed := map[unit.Claim]bool{}
	var all []Edit
	for _, e := range lists.Filter(edits, func(e artifact.LocalEdit) bool { return e.Keeper != artifact.ByGuard }) {
		described := d.describe(e)
		all = append(all, described)
		for _, claim := range described.Has {
			isClaimed[claim] = true
		}
	}
	if len(isClaimed) == 0 {
		return all
	}

	for _, e := range lists.Filter(edits, func(e artifact.LocalEdit) bool { return e.Keeper == artifact.ByGuard }) {
		if had := s.Claims(e.Path, e.Old); slices.ContainsFunc(had, func(c unit.Claim) bool { return isClaimed[c] }) {
			all = append(all, Edit{LocalEdit: e, Had: had})
		}
	}
	return all
}

// describer is one call of Describe.
type describer struct {
	Sources
	isDeleted map[manifest.Path]bool                           // on this disk
	folders   map[manifest.Path]map[unit.Claim][]manifest.Path // the committed files of some folders, by their claims
}

func (d describer) describe(local artifact.LocalEdit) Edit {
	e := Edit{LocalEdit: local, NeedsNoJudge: !d.IsJudged && !local.IsHeld()}
	if e.Path == e.Whole.Path {
		e.Had, e.Has = d.Claims(e.Path, e.Old), d.Claims(e.Path, e.New)
	}
	if d.IsJudged && e.New.HasContent() {
		e.Fault = d.Fault(e.Path, e.New)
		e.LacksFolder = e.Path != e.Whole.Path && !d.Committed.Entry(e.Path.Dir()).IsDir()
	}

	switch {
	case !e.New.Absent():
		e.IsRepair = d.isRepair(e)
		e.IsSuperseded = e.Keeper == artifact.ByGateway && e.New.HasContent() && d.isSuperseded(e)
	case e.isDeletion():
		d.describeDeletion(&e)
	}
	return e
}

func (d describer) describeDeletion(e *Edit) {
	versions := lists.Filter(d.claimants(e.Path.Dir(), e.Had), func(p manifest.Path) bool { return !d.isDeleted[p] })
	isLater := func(p manifest.Path) bool {
		n, _ := d.Committed.Get(p)
		return n.Revision > e.Base
	}
	e.IsHarmless = len(versions) > 0 || d.isLackedByOthers(e.Path)
	e.IsReplaced = slices.ContainsFunc(versions, isLater) || e.HeldWith != "" && isLater(e.HeldWith)

	wasCommitted := slices.ContainsFunc(d.Recent, func(ch Change) bool {
		return ch.Path == e.Path && ch.New.Absent() && ch.Old.Revision == e.Base
	})
	e.IsOnTrial = wasCommitted && d.Committed.Entry(e.Path).Absent()
	e.IsTakenBack = wasCommitted && !e.IsOnTrial
}

// claimants returns the committed files of a folder that have one of some claims.
func (d describer) claimants(folder manifest.Path, claims []unit.Claim) (files []manifest.Path) {
	if len(claims) == 0 {
		return nil
	}

	byClaim, isRead := d.folders[folder]
	if !isRead {
		byClaim = map[unit.Claim][]manifest.Path{}
		d.Committed.Under(folder, func(p manifest.Path, n manifest.Node) bool {
			if p.Dir() == folder {
				for _, claim := range d.Claims(p, n.Entry) {
					byClaim[claim] = append(byClaim[claim], p)
				}
			}
			return true
		})
		d.folders[folder] = byClaim
	}

	for _, claim := range claims {
		files = append(files, byClaim[claim]...)
	}
	return files
}

func (d describer) isLackedByOthers(p manifest.Path) bool {
	mayServe := func(said artifact.Summary) bool {
		return !slices.ContainsFunc(said.Lacks, func(l artifact.Lack) bool { return l.Path == string(p) })
	}
	return len(d.Others) > 0 && !slices.ContainsFunc(d.Others, mayServe)
}

func (d describer) isRepair(e Edit) bool {
	if !e.Old.Absent() {
		return d.isLackedByOthers(e.Path)
	}

	hasDeletedVersion := len(e.Has) > 0 && slices.ContainsFunc(d.Recent, func(ch Change) bool {
		isRecentDeletion := ch.New.Absent() && ch.Path.Dir() == e.Path.Dir() && d.Now.Sub(ch.At) < ReturnPeriod
		return isRecentDeletion && unit.Overlap(e.Has, d.Claims(ch.Path, ch.Old.Entry))
	})
	return hasDeletedVersion && len(d.claimants(e.Path.Dir(), e.Has)) == 0
}

func (d describer) isSuperseded(held Edit) bool {
	return slices.ContainsFunc(d.Recent, func(ch Change) bool {
		isLaterNeighbour := ch.At.After(held.Since) && ch.Path != held.Path && ch.Path.Dir() == held.Path.Dir()
		isInForce := ch.New.HasContent() && ch.New.SameContent(d.Committed.Entry(ch.Path))
		return isLaterNeighbour && isInForce && unit.Overlap(held.Has, d.Claims(ch.Path, ch.New))
	})
}

func (e Edit) isDeletion() bool { return e.Path == e.Whole.Path && e.New.Absent() }

// mustGo reports whether an edit waits neither for its gateway nor for what it needs.
func (e Edit) mustGo() bool { return e.NeedsNoJudge || e.IsRepair }
