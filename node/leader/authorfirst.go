package leader

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/raftstore/machine"
)

const (
	// failureGracePeriod lets a failed hook run once more, because an operator may have restarted the gateway after the edit.
	failureGracePeriod = 3 * time.Second
	// stopGracePeriod is how long a rollout waits for an author's gateway that cannot load the change.
	// The edits of all other nodes wait meanwhile.
	stopGracePeriod = 30 * time.Second
)

// nextAuthorFirst returns the next step of a running rollout in which one gateway goes first. That gateway's
// node ends the rollout itself, so the leader only chooses the gateway and handles its failure.
func (t *trial) nextAuthorFirst(r manifest.Rollout, gateways []Gateway, now time.Time) RolloutStep {
	if e := t.firstEdits; len(r.Nodes) == 0 && e.UpTo > r.Base { // they were committed while another gateway went first
		if _, member := t.names[e.Node]; member {
			return RolloutStep{Action: machine.RolloutRelease, Nodes: []string{e.Node}, upTo: e.UpTo}
		}
	}
	trying := false
	for _, n := range r.Nodes {
		g := Gateway{ID: n.Node, Name: cmp.Or(t.names[n.Node], n.Node), Alive: true, Held: true, hooked: true}
		if i := slices.IndexFunc(gateways, func(g Gateway) bool { return g.ID == n.Node }); i >= 0 {
			g = gateways[i]
		}
		if !t.decides(r, g, gateways) {
			trying = trying || t.mayHaveRecovered(g, now)
			continue
		}
		trying = true
		if why, grace := g.trouble(); why != "" {
			if t.graceEnded(grace, now) {
				return failure(r, g.Name+": "+why)
			}
			return RolloutStep{}
		}
	}
	if t.troubledSince = (time.Time{}); trying {
		return RolloutStep{}
	}
	return t.chooseFirst(r, gateways)
}

// graceEnded notes a trouble, and reports whether it has lasted too long. Another kind of trouble gets its own
// grace period, because a gateway that has just been started still reports the hook that failed without it.
func (t *trial) graceEnded(grace time.Duration, now time.Time) bool {
	if t.troubledSince.IsZero() || grace != t.grace {
		t.troubledSince, t.grace, t.graceSince = cmp.Or(t.troubledSince, now), grace, now
	}
	return now.Sub(t.graceSince) >= grace || now.Sub(t.troubledSince) >= stopGracePeriod
}

// decides reports whether the rollout depends on a gateway that has the change. An edit never goes to another
// gateway in the place of its author's, unless they share the directory or none has anything to lose.
func (t *trial) decides(r manifest.Rollout, g Gateway, gateways []Gateway) bool {
	if !g.Alive {
		return true
	}
	othersServe := slices.ContainsFunc(gateways, func(o Gateway) bool { return o.ID != g.ID && o.hooked && !o.failedBefore && o.Alive })
	if t.edited[g.ID] > r.Base && len(r.Nodes) == 1 && othersServe {
		return g.hooked
	}
	return g.canTry() && (!t.seen[g.ID].drained || g.Failed == "")
}

// mayHaveRecovered reports whether an earlier failure may be over without the leader knowing, as just after a take-back.
func (t *trial) mayHaveRecovered(g Gateway, now time.Time) bool {
	return g.failedBefore && !g.stopped && g.Failed == "" && now.Sub(t.seen[g.ID].begun) < failureGracePeriod
}

// canTry reports whether the health of a gateway will say something about a change.
func (g Gateway) canTry() bool {
	return g.Alive && g.hooked && !g.failedBefore && (!g.Held && g.Waits == "" || g.Failed != "")
}

// trouble says why a gateway does not vouch for a change, and how long that may last. It returns "" if it still may.
func (g Gateway) trouble() (why string, grace time.Duration) {
	switch {
	case g.Lost:
		return "it got the change and does not answer any more", 0
	case g.stopped:
		return "its gateway does not run", stopGracePeriod
	case g.Failed != "":
		return g.Failed, failureGracePeriod
	case g.Held || g.Waits != "":
		return "its gateway cannot load the change: " + cmp.Or(g.Waits, "other files are held there"), stopGracePeriod
	case g.Healthy: // its node would have ended the rollout
		return "its gateway is healthy only with files that the cluster does not have", stopGracePeriod
	}
	return "", 0
}

// chooseFirst releases the change to the author of the newest revision, or else to a gateway that can try it.
// If there is none, all nodes get the change, because it may be their repair.
func (t *trial) chooseFirst(r manifest.Rollout, gateways []Gateway) RolloutStep {
	fit := slices.DeleteFunc(slices.Clone(gateways), func(g Gateway) bool { return r.Reached(g.ID) || !g.canTry() })
	if len(fit) == 0 {
		return RolloutStep{Action: machine.RolloutFinish}
	}
	first := slices.MinFunc(fit, func(a, b Gateway) int {
		if order := cmp.Compare(t.authored[b.ID], t.authored[a.ID]); order != 0 || a.drained == b.drained {
			return cmp.Or(order, cmp.Compare(a.Name, b.Name))
		}
		if a.drained {
			return 1
		}
		return -1
	})
	return RolloutStep{Action: machine.RolloutRelease, Nodes: []string{first.ID}}
}
