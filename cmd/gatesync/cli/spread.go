package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	"github.com/gatesync/gatesync/node/why"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/wait"
)

// spread is how far a revision has come.
type spread struct {
	nodes     []nodeState
	why, held []string // nodes are late; guards hold changes
	early     bool     // the wait has ended because waiting cannot help
	rollout   string   // why the rollout has not ended well
}

// nodeState is whether a node has a revision.
type nodeState struct {
	Name  string `json:"name"`
	State string `json:"state"` // applied, late, held, away
	// Why has the reasons of a node that does not have it, by the example of one path.
	Why []string `json:"why,omitempty"`
	// Hooks has how apply and health ended there.
	Hooks []hookRun `json:"hooks,omitempty"`
}

var stateTexts = map[string]string{
	"applied": "has it",
	"late":    "does not have it yet",
	"held":    "does not run it, because a guard holds a change there",
	"away":    "does not answer, and gets it when it returns",
}

// follow waits until the nodes have a revision.
func (o committing) follow(ctx context.Context, a *app, c past, rev manifest.Revision, tree string) (spread, error) {
	if o.until == "none" {
		return spread{}, nil
	}
	for end := time.Now().Add(o.timeout); ; {
		req := &pb.WaitRequest{Revision: uint64(rev), Tree: tree, TimeoutNs: int64(max(time.Until(end), time.Millisecond))}
		res, err := a.waitAloud(ctx, c, req)
		if err != nil {
			return spread{}, fmt.Errorf("revision %d is committed, but which nodes have it is not known: %w", rev, err)
		}
		if o.until != "all" || len(res.GetDead()) == 0 || res.GetEarly() || time.Until(end) < time.Second {
			s, err := askStatus(ctx, c)
			return spread{nodeStates(s, res, tree), res.GetWhy(), res.GetHeld(), res.GetEarly(), res.GetRollout()}, err
		}
		if err := wait.For(ctx, time.Second); err != nil { // they may return
			return spread{}, err
		}
	}
}

func nodeStates(s status.Status, res *pb.WaitResponse, tree string) (states []nodeState) {
	ran := hooksOf(res)
	for _, m := range s.Members {
		state := "held"
		switch {
		case slices.Contains(res.GetApplied(), m.Name):
			state = "applied"
		case slices.Contains(res.GetLate(), m.Name):
			state = "late"
		case slices.Contains(res.GetDead(), m.Name):
			state = "away"
		}
		is := nodeState{Name: m.Name, State: state}
		for _, run := range ran {
			if run.Node == m.Name && run.Tree == tree {
				is.Hooks = append(is.Hooks, run.hookRun)
			}
		}
		for _, h := range res.GetHooks() {
			if h.GetDue() && h.GetNode() == m.Name && h.GetTree() == tree {
				is.Why = []string{"the files are there, and the hooks still run"}
			}
		}
		states = append(states, is)
	}
	return states
}

// showSpread prints a line for each node.
func (a *app) showSpread(s spread) {
	var rows [][]string
	known := false
	for _, n := range s.nodes {
		text := stateTexts[n.State] + hooksText(n.Hooks)
		if len(n.Why) > 0 {
			text, known = text+": "+strings.Join(n.Why, "; "), true
		}
		rows = append(rows, []string{"  " + n.Name, text})
	}
	table(a.Stdout, rows)
	if known {
		return
	}
	reasons := s.why
	if len(s.in("held")) > 0 { // else guards hold something else
		reasons = append(list(reasons), s.held...)
	}
	for _, reason := range reasons {
		fmt.Fprintln(a.Stderr, "  "+reason)
	}
}

// explain asks the nodes that do not have an edit for their reasons. Without an answer,
// less is known.
func (e edit) explain(ctx context.Context, at spread, changes []manifest.Committed) {
	if len(changes) == 0 || len(at.in("late")) == 0 && len(at.in("held")) == 0 {
		return
	}
	example := changes[0]
	if i := slices.IndexFunc(changes, func(ch manifest.Committed) bool { return ch.New.IsLeaf() }); i >= 0 {
		example = changes[i]
	}
	res, err := e.daemon.Why(ctx, &pb.WhyRequest{Tree: e.tree, Path: []byte(example.Path)})
	var report why.Report
	if err != nil || json.Unmarshal(res.GetJson(), &report) != nil {
		return
	}
	for i, n := range at.nodes {
		for _, answer := range report.Nodes {
			if answer.Node != n.Name || n.State == "applied" || len(n.Why) > 0 {
				continue
			}
			for _, reason := range answer.Reasons {
				at.nodes[i].Why = append(at.nodes[i].Why, reason.Text)
			}
		}
	}
}

// in returns the names of the nodes in a state.
func (s spread) in(state string) (names []string) {
	for _, n := range s.nodes {
		if n.State == state {
			names = append(names, n.Name)
		}
	}
	return names
}

// reached returns an error if a node that was waited for lacks the revision, or a hook has failed
// there.
func (o committing) reached(s spread, rev manifest.Revision) error {
	missing := s.in("late")
	if o.until == "all" {
		missing = append(missing, s.in("away")...)
	}
	switch {
	case len(missing) > 0 && s.early:
		return fmt.Errorf("revision %d is committed, but %s cannot take it", rev, strings.Join(s.in("late"), ", "))
	case len(missing) == 0 && s.rollout != "":
		return fmt.Errorf("revision %d is committed, but %s", rev, s.rollout)
	case len(missing) > 0:
		return fmt.Errorf("revision %d is committed, but %s did not have it within %s", rev, strings.Join(missing, ", "), o.timeout)
	case len(s.in("held")) > 0:
		return silent(errHeld)
	}
	var failed []string
	for _, n := range s.nodes {
		if n.State == "applied" && len(failedHooks(n.Hooks)) > 0 {
			failed = append(failed, n.Name)
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("revision %d is committed, but a hook has failed on %s", rev, strings.Join(failed, ", "))
	}
	return nil
}
