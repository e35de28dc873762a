package planner

import (
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/repair"
)

// Stage is a step on the way of a change.
type Stage string

// The stages, in their order.
const (
	Propose Stage = "propose" // from this disk to the log
	Place   Stage = "place"   // from the log to this disk
	Load    Stage = "load"    // from this disk into the gateway
)

// Cause is what a change waits for. `status --json` shows these names.
type Cause string

// The causes. Each needs a script in integration/virtual and a row in docs/reference/gateways.md.
const (
	ByPin        Cause = "pin"
	ByDeployment Cause = "deployment"
	ByRollout    Cause = "rollout"
	ByOtherTree  Cause = "other-tree"
	ByCheck      Cause = "check"
	ByContent    Cause = "content"
	ByKeyPair    Cause = "key-pair"
	ByDeletions  Cause = "deletions"
	ByGateway    Cause = "gateway"
	ByMainTree   Cause = "main-tree"
	ByJoin       Cause = "join"
	ByWriter     Cause = "writer"
	ByStartLimit Cause = "start-limit"
)

// Wait is a reason why changes do not pass a stage. The zero value means that they do.
type Wait struct {
	Stage Stage `json:"stage"`
	Cause Cause `json:"cause"`
	// From is the first revision that is not placed. It is 0 in the other stages.
	From manifest.Revision `json:"from,omitempty"`
	// Stuck is true if a person may have to act.
	Stuck bool `json:"stuck"`
	// Why is a clause for people, and Detail the check's output or the command that helps.
	Why    string `json:"why"`
	Detail string `json:"detail,omitempty"`
	// Edits names the first of the edits that wait for a rollout, for people.
	Edits string `json:"edits,omitempty"`
}

// Lasts reports whether there is a wait.
func (w Wait) Lasts() bool { return w.Cause != "" }

func (w Wait) String() string {
	if w.Detail == "" {
		return w.Why
	}
	return w.Why + ": " + w.Detail
}

// Waits are the waits of one tree, in the order in which a change meets them.
type Waits []Wait

// add appends those that last, with a stage.
func (all Waits) add(s Stage, more ...Wait) Waits {
	for _, w := range more {
		w.Stage = s
		if w.Lasts() && !slices.Contains(all, w) {
			all = append(all, w)
		}
	}
	return all
}

// At returns the first wait of a stage.
func (all Waits) At(s Stage) Wait {
	w, _ := lists.Find(all, func(w Wait) bool { return w.Stage == s })
	return w
}

// Has reports whether revisions wait for one of some causes.
func (all Waits) Has(causes ...Cause) bool {
	return slices.ContainsFunc(all, func(w Wait) bool { return w.Stage == Place && slices.Contains(causes, w.Cause) })
}

// Stuck returns those for which a person may have to act.
func (all Waits) Stuck() Waits {
	return slices.DeleteFunc(slices.Clone(all), func(w Wait) bool { return !w.Stuck })
}

// Explain reports whether a disk is at a revision only because of a wait. One that catches up may have rollouts ahead, too.
func (all Waits) Explain(placed manifest.Revision) bool {
	return slices.ContainsFunc(all, func(w Wait) bool {
		return w.Stage == Place && (placed+1 >= w.From || w.Cause != ByRollout && w.Cause != ByOtherTree)
	})
}

// Obstacle says why the gateway must not read a tree now.
func Obstacle(disk loop.Placement) Wait {
	switch {
	case disk.AwaitsPair:
		return Wait{Cause: ByKeyPair, Stuck: true, Why: fmt.Sprintf("%q %s", disk.Refused, repair.AwaitsPair)}
	case disk.Refused != "":
		return Wait{Cause: ByCheck, Stuck: true, Why: fmt.Sprintf("the check refuses the local edit of %q", disk.Refused)}
	case disk.Missing > 0:
		return Wait{Cause: ByDeletions, Stuck: true, Why: fmt.Sprintf("the tree lacks %d paths whose deletion is held", disk.Missing)}
	}
	return Wait{}
}

func behind(other *Tree) Wait {
	return Wait{Cause: ByOtherTree, Why: "it waits for an earlier change of tree " + other.Name}
}
