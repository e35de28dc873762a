package ready

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file turns what a daemon has observed into Facts. It reads neither the clock nor the disk.

// firstImportGrace is how long after its start a joiner takes an empty log for an import that the founder has not finished.
const firstImportGrace = 5 * time.Second

// Evidence is what a daemon has observed of itself and of the others.
type Evidence struct {
	// Plain has the facts that need no rule.
	Plain Facts
	// Newest is the newest revision that any node has reported.
	Newest manifest.Revision
	// Joined is set unless this node has founded the cluster.
	Joined bool
	// PolicyIsSet is set if an operator has chosen ready.without_quorum.
	PolicyIsSet bool
	// PartnersSilent is set if this node was last in a pair, and no partner answers.
	PartnersSilent bool
	// LeftGroup is set if the last daemon has left a cluster of more than two members.
	LeftGroup bool
	// Trees has the open trees that answer.
	Trees []TreeEvidence
}

// TreeEvidence is what was observed of one tree.
type TreeEvidence struct {
	Name         string
	Status       loop.Status
	Floor        manifest.Revision // what the disk had at the daemon's start
	Entries      int               // in the log
	ImportHeldOn string            // see Tree
	ImportRunsOn string            // see Tree
	Stalled      string            // why the probe of the mount gets no answer, or ""

	Waits planner.Waits
	Stays bool // the gate keeps the tree at its revision
	// KeepsRemoved is set if the gateway refuses a removal that the tree has yet to apply. Every gateway with its settings does so.
	KeepsRemoved bool

	Joining        bool              // the files from before the join are not judged yet
	Loaded         manifest.Revision // what the gateway runs, or would run if it started now
	BrokenSince    time.Time         // zero unless the files have broken the gateway
	LacksArtifacts bool              // see Tree
	AwaitsPoll     bool              // the gateway finds its files by itself, and has yet to answer for some
	AwaitsTurn     bool              // a running rollout has a release for which the gateway has yet to leave the balancer
	Replaced       bool              // the gateway is being installed anew
	FilledEarlier  time.Time         // when an earlier run of the daemon filled a new installation
	FillTime       time.Duration     // how long a new installation needs to load its files
}

// Facts returns the facts that follow from some evidence and from the history.
func (h *History) Facts(now time.Time, e Evidence) Facts {
	f := e.Plain
	f.newest = e.Newest
	f.Silence, f.Told = h.Silence(now)

	wasFilled := func(t TreeEvidence) bool { return t.Status.Applied > 0 || t.Floor > 0 }
	f.neverFilled = e.Joined && !f.Told && len(e.Trees) > 0 && !slices.ContainsFunc(e.Trees, wasFilled)

	// The cluster goes on without a node that has left, so the silence of the others does not make it a survivor.
	knowsMembers := f.Told || !e.LeftGroup
	mayBeLast := knowsMembers && f.Others != LeaderElsewhere
	hasFiles := f.Told || slices.ContainsFunc(e.Trees, TreeEvidence.hasFiles)
	f.AloneInPair = mayBeLast && hasFiles && e.PartnersSilent && e.servesInPair()
	f.servesAlone = mayBeLast && f.Policy == config.WithoutQuorumAlways && f.Silence > maxReportAge

	for _, observed := range e.Trees {
		t := h.Tree(observed.facts(now, now.Sub(h.started)), observed.Status.Applied, e.Newest, now)
		f.Trees = append(f.Trees, observed.explainLag(t))
	}
	return f
}

// servesInPair reports whether the settings let this node serve without the other member of a pair. An
// operator who has written "serve" has asked for 503 while another node may commit.
func (e Evidence) servesInPair() bool {
	policy := e.Plain.Policy
	return policy == config.WithoutQuorumAlways || policy == config.WithoutQuorumServe && !e.PolicyIsSet
}

// hasFiles reports whether the tree has a revision, from this run or an earlier one.
func (e TreeEvidence) hasFiles() bool {
	is := e.Status
	foundAsLeft := is.Scanned && !is.Joiner && !is.Starting
	return is.Applied > 0 || foundAsLeft && e.Floor > 0
}

// facts returns the facts that do not depend on the tree's history.
func (e TreeEvidence) facts(now time.Time, uptime time.Duration) Tree {
	is := e.Status
	t := Tree{
		Name:           e.Name,
		Lost:           cmp.Or(is.RootLost, e.Stalled), // an idle tree notices a stall later than the probe
		Missing:        is.Missing + is.Old,
		Restored:       is.Old > 0,
		Failing:        len(is.Failing),
		ImportHeldOn:   e.ImportHeldOn,
		ImportRunsOn:   e.ImportRunsOn,
		BrokenSince:    e.BrokenSince,
		LacksArtifacts: e.LacksArtifacts,
		Applied:        is.Applied,
		loaded:         min(is.Applied, e.Loaded),
		joining:        e.Joining,
		awaitsPoll:     e.AwaitsPoll,
		awaitsTurn:     e.AwaitsTurn,
	}
	if e.Joining && e.Entries > 0 {
		t.loaded = 0 // a gateway that started now would read the machine's own default site
	}

	mayHaveOwnFiles := is.Joiner || len(is.Noted[loop.GuardJoiner])+len(is.Noted[loop.GuardRecords]) > 0
	awaitsImport := is.Applied == 0 && mayHaveOwnFiles && uptime < firstImportGrace
	t.Starting = is.Starting || awaitsImport

	t.filled = cmp.Or(is.Filled, e.FilledEarlier)
	stillLoading := now.Sub(t.filled).Abs() < e.FillTime
	t.Filling = is.Filling || stillLoading

	if t.Lost != "" && !e.Replaced { // a new gateway is no last resort
		t.LostEntries = max(1, e.Entries)
	}
	return t
}

// explainLag adds why a tree is behind the log. History.Tree must have completed t.
func (e TreeEvidence) explainLag(t Tree) Tree {
	pinned := e.Waits.Has(planner.ByPin, planner.ByDeployment)
	refuses := e.Waits.Has(planner.ByCheck, planner.ByContent)
	explained := e.Stays && e.Waits.Explain(t.Applied)
	t.onPurpose = explained && (pinned || !refuses)

	hasFilesToKeep := e.Status.Entries > 0
	keepsFiles := e.Stays || e.KeepsRemoved && t.Failing == 0
	t.Stays = t.onPurpose || explained && hasFilesToKeep || keepsFiles && t.Reached
	t.OwnFault = e.Waits.Has(planner.ByContent) && !pinned
	return t
}
