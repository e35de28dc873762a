package status

import (
	"strconv"
	"strings"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/manifest"
)

// RolloutStatus is a change of a tree that not all nodes have yet.
type RolloutStatus struct {
	Tree string `json:"tree"`
	// From and To are its first and its newest revision.
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
	// QueuedTo is the last revision of the edits that wait behind it, or 0.
	QueuedTo uint64    `json:"queued_to,omitempty"`
	Begun    time.Time `json:"begun"`
	State    string    `json:"state"`         // running, paused, taking back
	Why      string    `json:"why,omitempty"` // it is paused or taken back
	// The rules of the rollout.
	Canary    int     `json:"canary"`
	Step      string  `json:"step"`
	HealthFor float64 `json:"health_for_seconds"`
	OnFailure string  `json:"on_failure"`
	// AuthorFirst is set if all nodes take the change as soon as one gateway is healthy with it.
	AuthorFirst bool `json:"author_first,omitempty"`
	// Nodes are the members with the tree.
	Nodes []RolloutNode `json:"nodes"`
}

// Rollout returns the revisions and the rules as the log has them.
func (r RolloutStatus) Rollout() manifest.Rollout {
	rules := manifest.RolloutRules{
		Canary: r.Canary, HealthFor: time.Duration(r.HealthFor * float64(time.Second)),
		Pause: r.OnFailure == config.OnFailurePause, AuthorFirst: r.AuthorFirst,
	}
	number, isPercent := strings.CutSuffix(r.Step, "%")
	if step, _ := strconv.Atoi(number); isPercent { // the daemon has printed that number
		rules.StepPercent = step
	} else {
		rules.StepNodes = step
	}
	return manifest.Rollout{
		Base: manifest.Revision(r.From - 1), Newest: manifest.Revision(r.To), Queued: manifest.Revision(r.QueuedTo), Rules: rules,
	}
}

// RolloutNode is how far a rollout is on a member.
type RolloutNode struct {
	Name string `json:"name"`
	// State is healthy, checking (it has the change, or gets it now), failed, silent or waiting.
	State string `json:"state"`
	Why   string `json:"why,omitempty"`
	// Unchecked is set with the state healthy if no health hook has run there.
	Unchecked bool `json:"unchecked,omitempty"`
	// With names the members that have the same directory on a mount, and so each change at the
	// same time.
	With []string `json:"with,omitempty"`
}

// Breakage names the revisions since which gateways fail.
type Breakage struct {
	From     uint64   `json:"from"`
	To       uint64   `json:"to"`
	Broken   []string `json:"broken"`   // names of the members
	Gateways int      `json:"gateways"` // members with the tree
	Why      string   `json:"why"`      // on the first of them
	// ChangedSince is set if a later revision has changed one of their files again, so that a revert needs --force.
	ChangedSince bool `json:"changed_since,omitempty"`
}

// TakenBack is a change that a rollout has reverted. Its files stay in the history.
type TakenBack struct {
	From uint64 `json:"from"` // its first revision
	By   uint64 `json:"by"`   // the revision that reverted it
	Why  string `json:"why"`
	// Newest is set if the tree has not changed since.
	Newest bool `json:"newest"`
	// ByHealth is set if the health of a gateway has caused it, which `approve` can overrule.
	ByHealth bool `json:"by_health,omitempty"`
	// Saves has the files that users had saved through a gateway, and that have not been saved again.
	// It is nil if there are none. As a pointer, it keeps the type comparable.
	Saves *[]string `json:"saves,omitempty"`
}

// HandoverStatus is a release for which gateways leave the balancer in turn. It may outlast its rollout, as after a take-back.
type HandoverStatus struct {
	Tree  string         `json:"tree"`
	Nodes []HandoverNode `json:"nodes"`
}

// HandoverNode is how far the gateway of a member is with a handover.
type HandoverNode struct {
	Name string `json:"name"`
	// Step is waiting, leaving, loading, restoring, returning, done, or exposed (it gets the release without a turn).
	Step string `json:"step"`
	Why  string `json:"why,omitempty"` // it is exposed, or slow at leaving
	// Assumed says what its node has assumed about the balancers during its turn. Risk says why requests may fail all the same.
	Assumed string `json:"assumed,omitempty"`
	Risk    string `json:"risk,omitempty"`
	// Zone says why it has a turn although it is the only gateway of its zone.
	Zone string `json:"zone,omitempty"`
}
