package overview

import (
	"context"
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/rollout/takeback"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
)

// releaseSearch is how many of the newest revisions are searched for the last release.
const releaseSearch = 200

// Release is the last change that a command has made, and how it has ended.
type Release struct {
	Revision
	Person string
	State  State
	// TakenBackBy is the revision that has taken it back, or 0. Why is the reason for that, or for a pause.
	TakenBackBy uint64
	Why         string
}

// releaseTracker keeps the last release when later edits push it out of the newest revisions.
type releaseTracker struct {
	last *Release
	upTo manifest.Revision // the newest revision that it has read
}

// follow reads the newest commits, which have the newest first. It asks the source for more if some are missing before them.
func (t *releaseTracker) follow(ctx context.Context, source Source, newest []manifest.Commit) (err error) {
	if len(newest) == 0 {
		return nil
	}
	if hasGap := newest[len(newest)-1].Revision > t.upTo+1; hasGap && !slices.ContainsFunc(newest, isRelease) {
		missing := min(newest[0].Revision-t.upTo, releaseSearch)
		if newest, err = source.Latest(ctx, int(missing)); err != nil {
			return err
		}
	}

	for _, c := range slices.Backward(newest) {
		switch {
		case c.Revision <= t.upTo:
			continue
		case isRelease(c):
			t.last = &Release{Revision: RevisionOf(c), Person: c.Origin.Person()}
		case t.last != nil && c.Tree == t.last.Tree && takeback.TakesBack(c, manifest.Revision(t.last.Number)):
			t.last.TakenBackBy, t.last.Why = uint64(c.Revision), c.Message
		}
		t.upTo = c.Revision
	}
	return nil
}

func isRelease(c manifest.Commit) bool {
	return !takeback.InPlace(c) && takeback.FirstTakenBack(c) == 0
}

// judge returns the last release with its state in a status, or nil.
func (t *releaseTracker) judge(s status.Status) *Release {
	if t.last == nil {
		return nil
	}
	r := *t.last
	r.Revision = named([]Revision{r.Revision}, s.Members)[0]

	rollout, isUnderWay := lists.Find(s.Rollouts, func(o status.RolloutStatus) bool { return o.Tree == r.Tree && o.From <= r.Number })
	gateways := lists.Filter(s.Members, func(m status.MemberStatus) bool { return !m.Witness && m.Role != "witness" })
	reached := lists.Count(gateways, func(m status.MemberStatus) bool { return m.Applied >= r.Number })
	switch {
	case r.TakenBackBy != 0:
		r.State = State{Warning, "taken back"}
	case isUnderWay && rollout.State == manifest.RolloutRunning.String():
		r.State = State{Well, rollout.State}
	case isUnderWay:
		r.State, r.Why = State{Warning, rollout.State}, rollout.Why
	case isRefused(s, r.Number):
		r.State = State{Problem, "refused"}
	case reached < len(gateways):
		r.State = State{Warning, fmt.Sprintf("on %d of %s", reached, Plural(len(gateways), "node"))}
	default:
		r.State = State{Well, "on all nodes"}
	}
	return &r
}

// isRefused reports whether a gateway fails with a revision that is in force, or has refused one of its files.
func isRefused(s status.Status, revision uint64) bool {
	hasBroken := func(t status.TreeStatus) bool {
		return t.Breakage != nil && t.Breakage.From <= revision && revision <= t.Breakage.To
	}
	isOfRevision := func(it artifact.Item) bool { return it.State == artifact.Refused && uint64(it.Revision) == revision }
	refusesHere := func(t status.TreeStatus) bool {
		return t.Release != nil && t.Release.Artifacts != nil && slices.ContainsFunc(t.Release.Artifacts.Items, isOfRevision)
	}
	refuses := func(m status.MemberStatus) bool {
		return slices.ContainsFunc(m.Artifacts, func(a status.TreeArtifact) bool { return isOfRevision(a.Item) })
	}
	return slices.ContainsFunc(s.Trees, hasBroken) || slices.ContainsFunc(s.Trees, refusesHere) || slices.ContainsFunc(s.Members, refuses)
}

// Queued returns those of the latest revisions that wait behind a rollout.
func (o *Overview) Queued() []Revision {
	return lists.Filter(o.Latest, func(r Revision) bool {
		return slices.ContainsFunc(o.Status.Rollouts, func(rollout status.RolloutStatus) bool {
			return rollout.Tree == r.Tree && rollout.To < r.Number && r.Number <= rollout.QueuedTo
		})
	})
}
