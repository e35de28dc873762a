package serving

import (
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Read reads a node's report about a tree, which may be nil.
func Read(t *pb.TreeState) Gateway {
	told := t.GetGateway()
	g := Gateway{
		Condition: conditionOf(t), IsDrained: told.GetDrained(), HidesProcess: told.GetHidesProcess(),
		Intake: intakeOf(t), HasLostRoot: HasLostRoot(t), Waits: told.GetWaits(), Obstacle: told.GetObstacle(),
		Placed: manifest.Revision(told.GetPlaced()), Loaded: manifest.Revision(told.GetLoaded()), Healthy: manifest.Revision(told.GetHealthy()),
		Withheld: manifest.Revision(told.GetHeld()), Refused: manifest.Revision(t.GetHealth().GetRefused()),
		Hooks: hooksOf(t), Failure: failureOf(told.GetFailure()), Trial: trialOf(told), Artifacts: told.GetArtifacts(),
	}

	switch {
	case t != nil && told == nil: // only the disk tells
		applied := manifest.Revision(t.GetApplied())
		g.Kind = Opening
		g.Placed, g.Loaded, g.Healthy = applied, applied, applied
	case g.Artifacts != nil:
		g.Kind = Polls
	case g.Hooks.Exist:
		g.Kind = Reloads
	}
	return g
}

func conditionOf(t *pb.TreeState) Condition {
	if told := t.GetGateway().GetCondition(); told != "" {
		return Condition(told)
	}

	// Nothing has told the condition, so the results of the hooks count.
	failure := t.GetGateway().GetFailure()
	switch {
	case failure.GetStopped() && !failure.GetByChange():
		return Stopped
	case t.GetFailed() != "":
		return Fails
	case len(t.GetHooks()) > 0:
		return Serves
	}
	return Unknown
}

// HasLostRoot reports whether a tree lacks its directory.
func HasLostRoot(t *pb.TreeState) bool { return t.GetUnfit() && t.GetRootLost() }

func intakeOf(t *pb.TreeState) Intake {
	switch told := t.GetGateway(); {
	case t.GetHealth().GetHeld():
		return Pinned
	case HasLostRoot(t):
		return RootLost
	case told.GetWaits() == "":
		return Takes
	case told.GetAwaitsWriter():
		return BehindWriter
	}
	return BehindEdit
}

func hooksOf(t *pb.TreeState) Hooks {
	h := Hooks{
		IsBusy: t.GetHealth().GetBusy(), Due: manifest.Revision(t.GetHooksDue()), Verdict: t.GetHealth().GetFailed(), LastWhy: t.GetFailed(),
	}
	h.Exist = len(t.GetHooks()) > 0 || h.IsBusy || t.GetGateway().GetFailure() != nil

	for _, run := range t.GetHooks() {
		rev := manifest.Revision(run.GetRevision())
		h.LastRun = max(h.LastRun, rev)
		h.HasHealth = h.HasHealth || run.GetHook() == "health"
		if run.GetOk() {
			continue
		}

		h.LastFailed = max(h.LastFailed, rev)
		if run.GetHook() == "health" {
			h.HealthFails = true
		} else {
			h.ApplyFails = true
		}
	}
	return h
}

func failureOf(f *pb.GatewayFailure) Failure {
	return Failure{
		Lasts: f != nil, Revision: manifest.Revision(f.GetRevision()), ByChange: f.GetByChange(),
		IsReceived: f.GetReceived(), IsConfirmed: f.GetConfirmed(), isClosed: f.GetStopped(),
	}
}

func trialOf(told *pb.GatewayState) Trial {
	return Trial{
		IsOpen: told.GetOnTrial(), IsInexact: told.GetInexact(), IsInconclusive: told.GetInconclusive(), IsUnasked: told.GetUnasked(),
		AwaitsWriter: told.GetAwaitsWriter(), Compares: told.GetCompares(), Offers: told.GetOffers(),
	}
}
