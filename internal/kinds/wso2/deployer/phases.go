package deployer

import (
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/wso2/publisher"
	"github.com/gatesync/gatesync/manifest"
)

// This file concludes how far the save of an API has come. internal/kinds/wso2/DESIGN.md has the reasons.

// stallTime is the silence after which a plausible save counts as whole. No line marks the end of a save.
const stallTime = 20 * time.Second

// has reports whether a part has a file once the gateway has written its changes.
func (l *Ledger) has(key string) bool {
	if s := l.Saves[key]; s != nil {
		return !s.Removes
	}
	return slices.ContainsFunc(l.withName(key), l.mayBeOnDisk)
}

// had reports whether the last whole edition has a part. It may if that is unknown.
func (l *Ledger) had(a *publisher.API, key string) bool {
	return slices.ContainsFunc(l.withName(key), func(p manifest.Path) bool { return a.Edition == nil || a.Edition[p] != "" })
}

// filesOfParts implements publisher.Files.
type filesOfParts struct {
	ledger *Ledger
	state  *publisher.API
}

func (f filesOfParts) Has(key string) bool { return f.ledger.has(key) }

func (f filesOfParts) Had(key string) bool { return f.ledger.had(f.state, key) }

func (f filesOfParts) Named() []string { return f.ledger.namedParts(f.state.Main) }

func (f filesOfParts) IsUnloaded(key string) bool {
	_, only := f.ledger.onlyWithName(key)
	return only != nil && only.Memory == absent
}

func (l *Ledger) proofOf(id string, a *publisher.API) publisher.Proof {
	if id == a.Main {
		return l.proofOfSingle(a)
	}
	return a.Proof(filesOfParts{l, a}, l.RemovesAPIFirst)
}

// proofOfSingle is proofOf for an artifact without an API. The file of another save may yet name a definition.
func (l *Ledger) proofOfSingle(a *publisher.API) publisher.Proof {
	tenant, _, _ := publisher.SplitKey(a.Main)
	if publisher.IsEntry(a.Main) && l.mayYetNameDefinition(tenant) {
		return publisher.Plausible
	}
	return publisher.Complete
}

// reviewAPIs gives each API its phase, and forgets those that need nothing more. It returns the files to offer again.
func (l *Ledger) reviewAPIs() (offer []manifest.Path) {
	for id, a := range l.APIs {
		l.recallUnlinked(a)
		l.addParts(id, a)
		l.takeNewEntry(id, a)
	}
	for id, a := range l.APIs {
		l.noteUnlinkedEndpoints(a)
		l.noteCommits(id, a)
		a.Phase = l.phaseOf(id, a)

		isOld := l.in.Now.Sub(lists.Latest(a.LastCall(), a.Noticed)).Abs() > 2*stallTime
		switch a.Phase {
		case publisher.Whole:
			l.reviewLosses(a)
			a.Failure = nil
			a.Whole = a.LastCall()
		case publisher.Returning:
			offer = append(offer, l.reviewReturn(a)...)
		case publisher.Open, publisher.Kept:
		}
		l.reviewEvidence(id, a)

		if a.Phase == publisher.Whole && (isOld || a.Whole.IsZero()) || a.IsServedAgain() && a.Failure.Dismissed {
			delete(l.APIs, id)
		}
	}
	return offer
}

// reviewLosses ends the losses of earlier saves when a save is whole, and notes the policies that it could not remove.
func (l *Ledger) reviewLosses(a *publisher.API) {
	for key := range a.Parts {
		if lost := l.Losses[key]; lost != nil && lost.At.Before(a.Call(a.Main).Removed) {
			delete(l.Losses, key)
		}
	}

	for _, key := range a.ReturnedPolicies(filesOfParts{l, a}) {
		l.lose(key, "The save has no such policy, but the committed one was being put back. The gateways still apply it.")
	}
}

func (l *Ledger) phaseOf(id string, a *publisher.API) publisher.Phase {
	switch {
	case a.IsWhole():
		return publisher.Whole
	case a.IsReturning():
		return publisher.Returning
	case a.HasEndedInFailure():
		return publisher.Kept
	}

	found := l.proofOf(id, a)
	a.IsIncomplete = found == publisher.Incomplete
	for key := range a.Parts {
		if l.Saves[key] != nil {
			return publisher.Open
		}
		if l.Losses[key] != nil && id != a.Main { // its write may only be late
			found = max(found, publisher.Plausible)
		}
	}

	silence := l.in.Now.Sub(a.LastCall())
	hasHeardOthers := l.in.Now.Sub(a.Noticed).Abs() >= gapTime
	switch {
	case found == publisher.Complete && silence >= readTime, found == publisher.Plausible && silence >= stallTime && hasHeardOthers:
		return publisher.Whole
	case silence.Abs() >= 2*stallTime, a.IsIncomplete && l.in.Deaf:
		return publisher.Kept
	}
	return publisher.Open
}

// recallUnlinked gives a record to each committed part that a save has unlinked, and that the ledger has never seen.
// After a crash, the stored ledger can be older than the API. Without a record, the deletion would travel as a user's.
func (l *Ledger) recallUnlinked(a *publisher.API) {
	if l.in.Committed == nil || a.IsWhole() || publisher.OwnerOf(a.Main) == "" {
		return
	}

	for key := range a.Parts {
		p := l.usualPath(key)
		if p == "" || l.Files[p] != nil || len(l.withName(key)) > 0 {
			continue
		}
		committed := l.in.Committed(p).Digest
		if committed == "" {
			continue
		}

		_, _, name := publisher.SplitKey(key)
		l.Files[p] = &file{Version: Version{Since: a.LastCall()}, Known: name}
		l.Files[p].unlinked()
		l.index(p)
		if a.Edition != nil {
			a.Edition[p] = committed
		}
	}
}

// noteUnlinkedEndpoints notes the endpoints that a save has removed without a line.
func (l *Ledger) noteUnlinkedEndpoints(a *publisher.API) {
	if a.IsWhole() || a.IsReturning() && l.in.Now.Sub(a.LastCall()) > l.saveTime() {
		return
	}
	for _, p := range l.filesOfAPI(a) {
		if f := l.Files[p]; f.Gone() && l.had(a, l.keyOf(p)) && l.Layout.KindOf(p) == "endpoints" {
			f.unlinked()
		}
	}
}

// noteCommits records the last whole edition, and applies what other nodes have made of the API since.
func (l *Ledger) noteCommits(id string, a *publisher.API) {
	if l.in.Committed == nil || a.IsWhole() {
		return
	}
	a.Unwatched = a.Unwatched || l.in.Now.Sub(l.Heard) > restoreTime
	if a.Edition == nil {
		a.Edition = l.committedEdition(a)
	}

	last := a.LastCall()
	isStuck := a.Failure == nil && l.in.Now.Sub(last) >= gapTime && l.proofOf(id, a) == publisher.Incomplete
	for _, p := range l.filesOfAPI(a) {
		c := l.in.Committed(p)
		if c.Digest == a.Edition[p] || !c.IsForeign {
			continue
		}

		// The other node has waited for the call that this gateway has got, and has seen no error.
		lead := time.Unix(0, c.MTime).Sub(last)
		isSameSave := lead.Abs() < l.saveTime() && l.in.Now.Sub(last) > stallTime/2 && !a.Unwatched
		isLater := lead > 0 || c.Digest == "" || c.ByCommand
		switch {
		case isStuck && isSameSave && l.keyOf(p) == a.Main && a.Call(a.Main).Last().IsZero():
			a.Whole = last
			return
		case isLater && (isStuck || a.HasEndedInFailure()):
			a.Dismiss()
			a.Edition = l.committedEdition(a)
			return
		}
	}
	if a.Failure == nil && l.hasFailedElsewhere(a, isStuck) {
		a.Dismiss() // the other node reports it
	}
}

func (l *Ledger) committedEdition(a *publisher.API) map[manifest.Path]string {
	edition := map[manifest.Path]string{}
	for _, p := range l.filesOfAPI(a) {
		edition[p] = l.in.Committed(p).Digest
	}
	return edition
}

// hasFailedElsewhere reports whether this gateway has removed a policy for a save that has failed on another one.
func (l *Ledger) hasFailedElsewhere(a *publisher.API, isStuck bool) bool {
	err, hasFailed := l.in.FailedElsewhere[l.pathOf(a.Main)]
	if !hasFailed || !l.has(a.Main) {
		return false
	}

	for key, pt := range a.Parts {
		_, kind, name := publisher.SplitKey(key)
		isAlone := isStuck && a.Call(a.Main).Last().IsZero()
		isNamed := strings.Contains(err, name) && l.in.Now.Sub(a.LastCall()) >= stallTime
		if kind == "sequences" && pt.Removed.After(pt.Added) && (isAlone || isNamed) {
			return true
		}
	}
	return false
}

// reviewReturn notes when the gateway is done with the committed files. It returns those that it has refused.
// Version 2.6.0 refuses an endpoint whose name a request has taken, and loads it at the second try.
func (l *Ledger) reviewReturn(a *publisher.API) (offer []manifest.Path) {
	if l.in.Committed == nil || a.IsServedAgain() {
		return nil
	}

	isDone := true
	for _, p := range l.filesOfAPI(a) {
		f := l.Files[p]
		isBack := f.Digest == l.in.Committed(p).Digest && !l.isSaving(p)
		if isBack && !f.Gone() && f.Refusal != nil && f.Offers < MaxOffers && !l.in.Deaf {
			f.Refusal = nil
			f.Offers++
			f.Offered = l.in.Now
			f.Doubt.miss()
			l.await(f)
			offer = append(offer, p)
		}
		staysRefused := f.Gone() || f.Offers >= MaxOffers // that has a report of its own
		isDone = isDone && isBack && (f.Refusal == nil || staysRefused) && f.Open.IsZero()
	}
	if isDone && l.in.Now.Sub(a.LastCall()) >= l.saveTime() { // the gateway's last write may have no line
		a.Failure.Served = l.in.Now
	}
	return offer
}
