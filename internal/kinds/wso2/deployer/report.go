package deployer

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// Versions returns the files that the last step has left on the disk.
func (l *Ledger) Versions() iter.Seq2[manifest.Path, Version] {
	return func(yield func(manifest.Path, Version) bool) {
		for p, f := range l.Files {
			if !f.Gone() && !yield(p, f.Version) {
				return
			}
		}
	}
}

// VersionOf returns one of them, or that of a missing file.
func (l *Ledger) VersionOf(p manifest.Path) Version {
	if f := l.Files[p]; f != nil {
		return f.Version
	}
	return Version{}
}

// AtRest reports whether a step without entries and changes would change no state.
func (l *Ledger) AtRest() bool {
	polls := !l.in.Deaf && l.Timers.HotDeployment
	for _, f := range l.Files {
		awaitsPoll := polls && (f.Poll.isQueued() || f.Refusal != nil && f.Refusal.Retry)
		if awaitsPoll || !f.openSince().IsZero() || l.isFreshWriteBack(f) {
			return false
		}
	}
	for _, t := range l.Tenants {
		if !t.Starting.IsZero() || len(t.Strays) > 0 {
			return false
		}
	}
	for _, a := range l.APIs {
		if !a.IsServedAgain() {
			return false
		}
	}
	return len(l.Saves) == 0 && len(l.Losses) == 0
}

// Speaks reports whether the log has shown that it reports the deployer's successes.
func (l *Ledger) Speaks() bool { return !l.tenant(SuperTenant).Spoke.IsZero() }

// SpeaksOf is Speaks for the tenant of a file.
func (l *Ledger) SpeaksOf(p manifest.Path) bool { return !l.tenantOf(p).Spoke.IsZero() }

// ExpectsWrite reports whether the gateway has announced a write that may be that of a file.
func (l *Ledger) ExpectsWrite(p manifest.Path) bool {
	f := l.Files[p]
	return f != nil && (l.isSaving(p) || !f.WriteBack.At.IsZero())
}

// HasRefused reports whether the gateway's last refusal of a file was that of some content.
func (l *Ledger) HasRefused(p manifest.Path, digest string) bool {
	f := l.Files[p]
	return f != nil && f.Refusal != nil && f.Refusal.Digest == digest
}

// Writer says who has written some content into a file.
func (l *Ledger) Writer(p manifest.Path, digest string) artifact.Writer {
	switch f := l.Files[p]; {
	case f == nil || f.Digest != digest:
	case f.Refusal != nil && f.Refusal.Restored:
		return artifact.WriteBack
	case f.Origin == originSaved:
		return artifact.AdminService
	case f.WriteBack.isNear(f.Since): // the first write after the announcement may have been a user's
		return artifact.Untold
	}
	return artifact.Anybody
}

// Committed is what the cluster has for a path.
type Committed struct {
	Digest   string            // empty for no file
	MTime    int64             // on the author's disk
	Revision manifest.Revision // that has made it so
	// ByCommand is set if a command has made that revision. Unlike an edit, it has all of its release.
	ByCommand bool
	IsForeign bool // no write on this disk has made it
}

// Report returns the state of each artifact after the last step. Its items are in no order. It changes nothing.
func (l *Ledger) Report(committed func(manifest.Path) Committed) (r artifact.Report) {
	r.Running = make(map[manifest.Path]string, len(l.Files))
	for _, s := range l.Saves {
		r.Saving = earlier(r.Saving, s.Noticed)
	}
	for _, lost := range l.Losses {
		r.Add(l.itemOfLoss(lost))
	}
	withdrawn := l.withdrawnApplications()
	for p, f := range l.Files {
		if main := l.brokenAPI(p, f, committed); main != "" {
			why := fmt.Sprintf("this node lacks %q", p)
			r.Items = append(r.Items, artifact.Item{Path: string(main), State: artifact.Unconfirmed, Why: why})
			r.Lacks = append(r.Lacks, artifact.Lack{Path: string(main), Ran: true})
		}

		if f.Gone() && f.Memory != present && committed(p).Digest != "" && !l.MayBeOfSave(p) {
			r.Removed = append(r.Removed, p)
		}

		it := l.itemOf(p, f, committed)
		if f.Gone() && it.State == artifact.Runs {
			continue
		}
		r.Add(it)
		if it.State == artifact.Runs {
			r.Running[p] = f.Digest
		}
		if it.State == artifact.Refused && f.Refusal.Restored {
			r.WrittenBack = append(r.WrittenBack, f.Digest)
		}
		if lack, lacks := l.lackOf(p, f, it, committed, withdrawn); lacks {
			r.Lacks = append(r.Lacks, lack)
		}
		r.Open = earlier(r.Open, f.openSince())
		if it.State == artifact.Pending {
			r.Awaited = earlier(r.Awaited, f.openSince())
		}
		if it.IsRetried {
			r.Awaited = earlier(r.Awaited, f.triedSince())
		}
	}
	l.addSaves(&r)
	l.addStrays(&r)
	r.Lacks = append(r.Lacks, l.lacksOfOutgoing()...)
	r.Lacks = append(r.Lacks, l.lacksOfSuccessors()...)
	r.Successors = l.successors(committed)
	if !r.Open.IsZero() {
		r.FirstAwaited = l.firstAwaited()
	}

	slices.Sort(r.WrittenBack)
	slices.SortFunc(r.Lacks, func(a, b artifact.Lack) int { return cmp.Compare(a.Path, b.Path) })
	r.Outages = l.presentOutages(committed)
	slices.SortFunc(r.Outages, func(a, b artifact.Outage) int { return cmp.Compare(a.Path, b.Path) })
	r.Pending = max(r.Pending, len(l.Saves)) // a new artifact has no file yet
	return r
}

// openSince returns when the oldest change of a file was found that has no final answer, or zero.
func (f *file) openSince() time.Time {
	if f.isProvisional() {
		return f.Refusal.Open
	}
	return f.Open
}

// earlier returns the earlier of two times, of which a zero one does not count.
func earlier(a, b time.Time) time.Time { return lists.Earliest(cmp.Or(a, b), cmp.Or(b, a)) }

func (l *Ledger) itemOf(p manifest.Path, f *file, committed func(manifest.Path) Committed) artifact.Item {
	it := artifact.Item{Path: string(p), State: artifact.Runs}
	isSaving := l.isSaving(p)
	if f.isRunning() && f.Refusal == nil && f.Record != recordStuck && !isSaving && !f.isUnsure() {
		return it
	}

	c := committed(p)
	if c.Digest == f.Digest {
		it.Revision = c.Revision
	}
	r, t := f.Refusal, l.tenantOf(p)
	switch {
	case isSaving:
		it.State, it.Why = artifact.Pending, "the gateway has yet to write a change that was made through it"
	case f.WriteBack.explains(l.in.Now):
		it.State, it.Why = artifact.Pending, "the gateway is about to write the running version back"
	case f.Served && r != nil:
		it.State, it.Why = artifact.Unconfirmed, "the gateway's log has lines of a start, which do not account for all files that it ran"
	case f.isProvisional():
		it.State, it.Why = artifact.Pending, "the gateway has refused it, and gets it again once it is done with the other files"
	case l.isRefused(f, c):
		it.State, it.Output, it.Cause = artifact.Refused, r.Error, r.Cause
		it.IsRetried = l.awaitsNextTry(f)
		it.Sticks = f.Record == recordStuck
		it.AwaitsDeletion = l.isOtherVersion(r.Rival, f) && !c.ByCommand
		it.Clashes = isClash(r.Error)
		it.Blameless = r.Blameless && !r.Silent || it.AwaitsDeletion
		if r.Digest == c.Digest || r.Restored && r.Digest == "" {
			it.Revision = c.Revision
		}
		isOfCommitted := c.Digest == f.Digest || c.Digest == r.Digest
		isUnseen := r.Restored && r.Digest == "" // the gateway has written the file back before the node has read it
		ranCommitted := r.Ran != "" && r.Ran == c.Digest
		isLocalEdit := !isOfCommitted && (!isUnseen || ranCommitted)
		why, advice, namesUndo := f.consequences(artifact.UndoAdvice(isLocalEdit))
		it.Why, it.Advice, it.AdvisesRevert = why, advice, namesUndo && !isLocalEdit
		l.nameServedVersion(&it, p, f)
		if l.seeksElsewhere(p) && !f.Gone() {
			it.Advice = "Micro Integrator loads no CAR from a folder below " + CARs + ". Move the file into " + CARs + " itself."
			it.AdvisesRevert = false
		}
	case f.isRunning() && f.Record == recordStuck:
		it.State, it.Advice = artifact.Stuck, restartAdvice
		it.Why = "It serves this version, and would load it at a restart. Since a refused update it ignores changes and the deletion."
	case f.isUnsure():
		it.State, it.Why = artifact.Unconfirmed, f.Unsure
	case f.isRunning():
	case l.needsRestart(f):
		it = it.UntilRestart()
	case f.Charge != nil, !f.Open.IsZero() && l.expectsAnswer(t, f):
		it.State, it.Why = artifact.Pending, "the gateway has yet to load it"
		it.Output = l.lastErrorFor(f)
	default:
		it.State, it.Why = artifact.Unconfirmed, "the gateway's log has no line about this version"
		if !l.Layout.HasSuperTenant() && t.Spoke.IsZero() {
			it.Why = "the gateway's log does not show that the tenant is loaded"
		}
		if f.Doubt.isMissed() && !f.Poll.isQueued() && !f.Gone() {
			it.Why += "; if the gateway does not serve it, touch the file"
		}
	}
	return it
}

// nameServedVersion corrects the item of a refused CAR if the gateway runs its application from another file.
func (l *Ledger) nameServedVersion(it *artifact.Item, p manifest.Path, f *file) {
	if l.Layout.KindOf(p) != CARs || f.Memory != absent || f.Refusal.Rival != "" {
		return
	}
	other := l.otherVersionOf(p)
	served := l.Files[other]
	if served == nil || served.Gone() || !served.isRunning() {
		return
	}

	it.Why = fmt.Sprintf("It serves %q instead, which is another version of the application.", other)
	it.Advice = "Delete the refused file if that version replaces it. Otherwise correct the file, and delete the other version."
	it.AdvisesRevert = false
}

// isUnsure reports whether the gateway has deployed the version on the disk, and may still lack a service of it.
func (f *file) isUnsure() bool { return f.Unsure != "" && !f.Gone() && f.isRunning() }

// isOtherVersion reports whether a rival belongs to the same application as a file.
func (l *Ledger) isOtherVersion(rival manifest.Path, f *file) bool {
	other := l.Files[rival]
	return other != nil && applicationOf(other) == applicationOf(f)
}

// sharedRefusalTime is how long a refusal is shown after its write-back was committed, so that the waiting command fails.
// A node of version 1.0.0 on the same shared directory commits it.
const sharedRefusalTime = time.Minute

func (l *Ledger) isRefused(f *file, c Committed) bool {
	r := f.Refusal
	if r == nil || !r.Restored || c.Digest != f.Digest {
		return r != nil
	}
	// The cluster has the content of the write-back. Usually a revert has made it so.
	return c.MTime == f.MTime && l.isFreshWriteBack(f)
}

func (l *Ledger) isFreshWriteBack(f *file) bool {
	return f.Refusal != nil && l.in.Now.Sub(f.WriteBack.At) < sharedRefusalTime
}

const restartAdvice = "Restart the gateways that report this, one after the other."

// consequences says what a refusal means for clients, now and after a restart, and what helps.
func (f *file) consequences(undo string) (why, advice string, namesUndo bool) {
	correctAdvice := "Correct the file or " + undo + "."
	const servesEarlier = "It still serves the earlier version."
	const servesNone = "It serves no version of the artifact, and a restart alone does not change that."
	switch r := f.Refusal; {
	case r.Restored:
		return servesEarlier + " It has written that back into its own file, and would load it at a restart.", correctAdvice, true
	case f.Gone():
		return "It ignores the deletion, and still serves the artifact. A restart removes it.", restartAdvice, false
	case r.Cause != "":
		return r.Cause, "Give it a role that the gateway has, or take it out of the CAR, or " + undo + ".", true
	case f.isPartial() && r.IsLeftover:
		return fmt.Sprintf("It skips %s, because it has kept that name from a failed deployment. The file is not at fault.", f.Missing[0]),
			restartAdvice, false
	case f.isPartial() && r.Rival != "":
		return fmt.Sprintf("It runs the file without %s, which %q has too.", f.Missing[0], r.Rival),
			"Delete the file that is to go, or rename the service in one of the two.", false
	case f.isPartial():
		return fmt.Sprintf("It runs the file without %s.", f.Missing[0]), correctAdvice, true
	case r.IsLeftover:
		return "No other file of the tree has its names, so the gateway has probably kept one from a failed deployment.",
			restartAdvice, false
	case r.Silent:
		return "Its log tells about each CAR, and has had no line about this one for minutes. The deployment may hang.",
			"Look into wso2carbon.log, whose level must be INFO. Then touch the file, or " + undo + ".", true
	case r.Blameless && f.Record == recordStuck:
		return servesEarlier + " Its deployer has lost track of that, and takes no change. A restart loads the file.", restartAdvice, false
	case r.Blameless:
		return fmt.Sprintf("It has overlooked the file %d times, and serves what it had before. A restart loads the file.", f.Offers+1),
			"Look for errors of the deployer in wso2carbon.log, and restart the gateway.", false
	case f.Record == recordStuck, f.Record == recordBehind:
		return servesEarlier + " After a restart with this file it would serve none, and an API would answer 404.",
			"First correct the file or " + undo + ". Then restart the gateways that report this, one after the other.", true
	case f.Memory == present:
		return servesEarlier + " After a restart with this file it would serve none.", correctAdvice, true
	case r.Rival != "":
		return fmt.Sprintf("It still serves %q, which is another version of the application.", r.Rival),
			"Delete the version that is to go.", false
	case duplicateStock.MatchString(r.Error):
		return "It already had a sequence of that name, as can happen when it sets up a new tenant, and serves that one instead.",
			"Keep this file. Delete any other file with that sequence, and restart the gateways that report this, one after the other.", false
	case isClash(r.Error):
		return "Another file had its name or its context, and was served instead. A restart loads only one of them.",
			"Change or delete one of the two. If you delete the other one, the gateway gets this file again.", false
	case missingClass.MatchString(r.Error):
		return servesNone, correctAdvice + " Or install the missing library, and restart the gateway.", true
	}
	return servesNone, correctAdvice, true
}
