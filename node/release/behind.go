package release

import (
	"cmp"
	"fmt"

	"github.com/gatesync/gatesync/manifest"
)

// cause is what keeps a tree from the newest revision.
type cause int

const (
	noCause cause = iota
	causeDeployment
	causeHold
	causeRollout
	causeOrder
	causeCheck
)

// reason says why a tree does not take the newest revision.
type reason struct {
	cause    cause
	revision uint64 // of the hold or the rollout, or the first one that the check refuses
	detail   string // the phase of the deployment, the awaited tree, or what the check has said
}

// reasons lists why the tree is behind, in the order in which a revision meets them. The caller holds the lock.
func (g *Gate) reasons() (all []reason) {
	if r := g.hold.deployment(); r != nil {
		all = append(all, reason{cause: causeDeployment, detail: r.Describe()})
	} else if g.hold != nil {
		all = append(all, reason{cause: causeHold, revision: g.hold.Revision})
	}
	if r := g.waits(); r != nil {
		all = append(all, reason{cause: causeRollout, revision: uint64(r.Newest)})
	}
	if g.follows != "" {
		all = append(all, reason{cause: causeOrder, detail: "it waits for an earlier change of tree " + g.follows})
	}
	if g.refused != nil {
		all = append(all, reason{cause: causeCheck, revision: g.refused.Revision, detail: g.refused.Why})
	}
	return all
}

// firstReason returns the zero value if the tree is not behind. The caller holds the lock.
func (g *Gate) firstReason() reason { return cmp.Or(g.reasons()...) }

func (r reason) String() string {
	switch r.cause {
	case causeHold:
		return fmt.Sprintf("it is pinned at revision %d", r.revision)
	case causeRollout:
		return fmt.Sprintf("the rollout of revision %d has not reached this node yet", r.revision)
	case causeCheck:
		return fmt.Sprintf("its check refuses revision %d", r.revision)
	default:
		return r.detail
	}
}

// Stays says why the tree keeps its files although the cluster has newer ones. It returns
// "" if it does not, or has none yet.
func (g *Gate) Stays() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := g.firstReason()
	if r.cause == causeCheck && g.released.Manifest == nil {
		return ""
	}
	return r.String()
}

// LacksContent reports whether the check cannot run because the committed files cannot be fetched.
func (g *Gate) LacksContent() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.refused != nil && g.refused.noContent && g.hold == nil
}

// Upcoming returns the revision that the tree gets if the check passes. It is 0 if the check has refused its files.
func (g *Gate) Upcoming() manifest.Revision {
	g.mu.Lock()
	defer g.mu.Unlock()
	v, ok := g.newest()
	if !ok || g.refused != nil && same(g.failed, v.Manifest) {
		return 0
	}
	return v.Revision
}

// Lacks says why a path does not get its committed version. It returns "" if nothing keeps
// it here.
func (g *Gate) Lacks(p manifest.Path) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := g.firstReason()
	newest, _ := g.Log.View(g.cfg.Tree)
	if given, ok := g.given(); r.cause == noCause || ok && newest.Manifest.Entry(p).Same(given.Manifest.Entry(p)) {
		return ""
	}
	switch r.cause {
	case causeOrder:
		return r.detail
	case causeDeployment:
		return r.detail + " there, and changes of other nodes wait for its end"
	case causeHold:
		return fmt.Sprintf("the tree is pinned at revision %d: `gatesync hold --end` there ends that", r.revision)
	case causeRollout:
		return "the rollout has not reached this node yet: `gatesync rollout status` shows how far it is"
	default:
		return "the check of this node refuses the newest revision: " + r.detail
	}
}

// Obstacle returns the first revision that the tree does not take until a person acts, and the
// reason. The revision is 0 if there is none.
func (g *Gate) Obstacle() (manifest.Revision, string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	newest, _ := g.Log.View(g.cfg.Tree)
	for _, r := range g.reasons() { // a deployment and a rollout end by themselves
		switch {
		case r.cause == causeHold:
			return manifest.Revision(r.revision + 1), r.String() + "; `gatesync hold --end` on that node ends the hold"
		case r.cause == causeCheck && same(g.failed, newest.Manifest) && !g.isWaived(newest, g.refused.upTo): // otherwise the gate is at work
			return manifest.Revision(r.revision), r.String() + ": " + r.detail
		}
	}
	return 0, ""
}
