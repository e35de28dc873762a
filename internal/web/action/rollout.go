package action

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// rollout plans to pause, resume, finish or abort the rollout of a tree.
func (p Planner) rollout(ctx context.Context, r Request) (Plan, error) {
	verb, tree := strings.TrimPrefix(r.Verb, "rollout-"), r.Query.Get("tree")
	button := strings.ToUpper(verb[:1]) + verb[1:]
	plan := Plan{Title: button + " the rollout", Back: "/rollouts"}
	daemon, _, err := p.connect("")
	if err != nil {
		return plan, err
	}
	s, err := client.Status(ctx, daemon)
	if err != nil {
		return plan, err
	}
	i := slices.IndexFunc(s.Rollouts, func(o status.RolloutStatus) bool { return o.Tree == tree })
	if i < 0 {
		plan.Effects = []string{fmt.Sprintf("Tree %s has no rollout in progress.", text.Name(tree))}
		return plan, nil
	}
	o := s.Rollouts[i]
	plan.Title += " of " + text.Revisions(o.From, o.To)
	plan.Button, plan.Danger = button, verb == "abort" || verb == "finish"
	plan.Fingerprint = fingerprint(r.Verb, tree, fmt.Sprint(o.From, o.To), o.State)
	plan.Effects = rolloutEffects(verb, o)
	last, err := daemon.LastFreed(ctx, o)
	if err != nil {
		return plan, err
	}
	plan.run = func(ctx context.Context) (Result, error) { return steer(ctx, daemon, verb, r.User, s, o, last) }
	switch verb {
	case "pause":
		return plan, nil
	case "abort":
		return planAbort(ctx, daemon, plan, s, o)
	}

	plan.Fingerprint = fingerprint(plan.Fingerprint, fmt.Sprint(last))
	if last < o.QueuedTo {
		plan.Effects = append(plan.Effects, "Then the edits of "+text.Revisions(last+1, o.QueuedTo)+" get a rollout of their own.")
	}
	changes, err := changesBetween(ctx, daemon, tree, o.From-1, last)
	if err != nil {
		return plan, err
	}
	plan.Total = len(changes)
	plan.Changes, err = listChanges(ctx, daemon, changes)
	return plan, err
}

// planAbort adds the files to the plan of an abort. Those that stay come first, so that a long list does not hide them.
func planAbort(ctx context.Context, daemon client.Client, plan Plan, s status.Status, o status.RolloutStatus) (Plan, error) {
	abort, err := daemon.PlanAbort(ctx, s, o)
	if err != nil {
		return plan, err
	}
	plan.Effects = slices.Insert(plan.Effects, 1, sentencesOf(abort)...)
	plan.Fingerprint = fingerprint(plan.Fingerprint, fmt.Sprint(abort.Waiting))
	plan.Fingerprint = fingerprint(plan.Fingerprint, changesFingerprint(o.Tree, abort.Undone), changesFingerprint(o.Tree, abort.Staying))
	plan.Total = len(abort.Staying) + len(abort.Undone)

	plan.Changes, err = listChanges(ctx, daemon, slices.Concat(abort.Staying, abort.Undone))
	for i := range min(len(abort.Staying), len(plan.Changes)) {
		kept := &plan.Changes[i]
		kept.What, kept.Note = "stays", "this "+text.Change(abort.Staying[i], "new file", "edit", "deletion")+" goes to all gateways"
	}
	return plan, err
}

func sentencesOf(abort client.Abort) []string {
	return lists.Map(abort.Remarks(), func(remark string) string { return remark + "." })
}

func rolloutEffects(verb string, o status.RolloutStatus) []string {
	waiting := lists.Count(o.Nodes, func(n status.RolloutNode) bool { return n.State == "waiting" })
	return []string{map[string]string{
		"pause":  "No further node gets the change until you resume the rollout.",
		"resume": "The remaining nodes get these changes step by step, as long as the others stay healthy.",
		"finish": "The remaining nodes get these changes now, without waiting for health checks.",
		"abort":  "A new revision takes the release back on all nodes, with the changes below.",
	}[verb], fmt.Sprintf("The rollout of tree %s is %s. It has reached %d of %s.",
		text.Name(o.Tree), o.State, len(o.Nodes)-waiting, text.Plural(len(o.Nodes), "node"))}
}

// changesBetween returns the changes from one revision of a tree to another. Revision 0 is empty.
func changesBetween(ctx context.Context, daemon client.Client, tree string, from, to uint64) (_ []manifest.Committed, err error) {
	views := [2]*manifest.Manifest{manifest.New(), manifest.New()}
	for i, rev := range [2]uint64{from, to} {
		if rev == 0 {
			continue
		}
		if views[i], err = daemon.View(ctx, tree, manifest.Revision(rev), nil); err != nil {
			return nil, err
		}
	}
	return history.Changes(views[0], views[1]), nil
}

// steer carries a plan out. last is the result of client.Client.LastFreed.
func steer(
	ctx context.Context, daemon client.Client, verb, user string, s status.Status, o status.RolloutStatus, last uint64,
) (Result, error) {
	done := map[string]string{"pause": "paused", "resume": "resumed", "finish": "finished", "abort": "aborted"}[verb]
	_, err := daemon.SteerRollout(ctx, &pb.SteerRolloutRequest{Tree: o.Tree, Action: verb, Why: done + " by " + user, Newest: o.To})
	if err != nil {
		return Result{}, err
	}
	if verb == "abort" {
		return awaitAbort(ctx, daemon, s, o)
	}

	res := Result{Text: fmt.Sprintf("The rollout of %s is %s.", text.Revisions(o.From, o.To), done)}
	if verb == "finish" {
		how := forLiveNodes()
		how.OnlyChanged, how.IsForeign = o.From == last, true
		res.Doubts, err = awaitGateways(ctx, daemon, o.Tree, manifest.Revision(last), how)
	} else if later := daemon.LaterState(ctx, o, verb); later != "" {
		res.Doubts = []string{"It was " + done + later + "."}
	}
	return res, err
}

// awaitAbort waits until the gateways run the files from before a rollout.
func awaitAbort(ctx context.Context, daemon client.Client, s status.Status, o status.RolloutStatus) (Result, error) {
	back, err := daemon.AwaitTakeBack(ctx, o, gatewayTimeout)
	if err != nil {
		return Result{}, err
	}

	revisions, how := text.Revisions(o.From, o.To), forLiveNodes()
	how.OnlyChanged, how.IsForeign = true, true
	doubts, err := awaitGateways(ctx, daemon, o.Tree, back, how)
	if err != nil {
		return Result{}, fmt.Errorf("the take-back of %s has not reached all gateways: %w", revisions, err)
	}

	done, err := daemon.ReadAbort(ctx, s, o, back)
	if err != nil {
		return Result{}, fmt.Errorf("revision %d has taken the release back, but its files cannot be listed: %w", back, err)
	}
	said := fmt.Sprintf("Revision %d has taken back %s of %s.", back, text.Plural(len(done.Undone), "file"), revisions)
	said = strings.Join(append([]string{said}, sentencesOf(done)...), " ")
	return Result{Text: said, Doubts: doubts, Revision: uint64(back)}, nil
}
