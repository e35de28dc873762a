package recommit

import (
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// maxRemembered bounds each list of one Remember, so that the command fits into an entry of the log.
const maxRemembered = 50

// Comparison has the decisions of an abandoned log and of the cluster's.
type Comparison struct {
	Old, Present machine.Decisions
	Self         cluster.NodeID // the node that compares
	Now          int64          // Unix nanoseconds
}

// IsChosen reports whether an operator has chosen the state of one log since the two have parted, with `recover` or
// `restore-cluster`. An incarnation of an earlier release has no record of its cause, and counts as chosen.
func (c Comparison) IsChosen() bool {
	isUnrecorded := len(c.Present.Starts) == 0 && c.Present.Incarnation > c.Old.Incarnation
	return isUnrecorded || c.isOtherCluster() || slices.ContainsFunc(ownStarts(c.Present, c.Old), isOperators)
}

// isOtherCluster reports whether one of the logs has gone its own way. The old one may be a test of a backup, which has removed
// all members. The present one may be that of a removed node, which must not get the key of the CA.
func (c Comparison) isOtherCluster() bool {
	hasRemovedFounder := func(start *pb.IncarnationStart) bool { return slices.Contains(c.Old.Removed, start.GetFounder()) }
	isOldChosen := slices.ContainsFunc(ownStarts(c.Old, c.Present), isOperators)
	return isOldChosen || slices.ContainsFunc(ownStarts(c.Present, c.Old), hasRemovedFounder)
}

func isOperators(start *pb.IncarnationStart) bool {
	return start.GetCause() != pb.IncarnationStart_TAKEOVER
}

// ownStarts lists the incarnations of one log that another has not passed through.
func ownStarts(log, other machine.Decisions) []*pb.IncarnationStart {
	passed := lists.SetOf(other.Starts, (*pb.IncarnationStart).GetIncarnation)
	return lists.Filter(log.Starts, func(start *pb.IncarnationStart) bool { return !passed[start.GetIncarnation()] })
}

// Access returns the next commands that let no more nodes in than the old log did. The caller commits them, and compares
// again until isDone. The result is the same for any number of returning nodes, in any order.
//
// A command that was given before keeps its time, so that a later decision in another old log still wins.
func (c Comparison) Access() (next []*pb.Command, isDone bool) {
	if c.isOtherCluster() {
		return nil, true
	}

	removals := c.removals()
	next = slices.Concat(c.secrets(), c.tokens(), c.removedStrangers(), removals)
	if len(removals) > 0 { // each member gets the key of a new CA
		return next, false
	}

	steps, isReplaced := c.authority()
	next = append(next, steps...)
	return next, isReplaced && len(next) == 0
}

// Settings is Access for the trees, the rules and the targets, and for the members that the cluster has never had.
func (c Comparison) Settings() (next []*pb.Command, isDone bool) {
	if c.IsChosen() {
		return nil, true
	}

	next = slices.Concat(c.trees(), c.rules(), c.targets(), c.unknownMembers())
	return next, len(next) == 0
}

// removals removes the nodes again that the cluster knows. This node comes last, because it can commit nothing afterwards.
func (c Comparison) removals() []*pb.Command {
	removed := lists.Set(c.Old.Removed)
	due := lists.Filter(slices.Concat(c.Present.Forgotten, c.Present.Members), func(m cluster.Member) bool { return removed[string(m.ID)] })
	if others := lists.Filter(due, func(m cluster.Member) bool { return m.ID != c.Self }); len(others) > 0 {
		due = others
	}

	return lists.Map(due, func(m cluster.Member) *pb.Command {
		return &pb.Command{Do: &pb.Command_RemoveMember{RemoveMember: &pb.RemoveMember{Id: string(m.ID)}}}
	})
}

// removedStrangers keeps the nodes out that have both joined and been removed since the restored state.
func (c Comparison) removedStrangers() []*pb.Command {
	known := c.knownNodes()
	strangers := lists.Filter(c.Old.Removed, func(id string) bool { return !known[id] })
	if len(strangers) == 0 {
		return nil
	}
	return []*pb.Command{remember(&pb.Remember{Removed: firstRemembered(strangers)})}
}

// unknownMembers lets the members return with their keys that have joined since the restored state.
func (c Comparison) unknownMembers() []*pb.Command {
	known := c.knownNodes()
	unknown := lists.Collect(c.Old.Members, func(m cluster.Member) (*pb.Member, bool) {
		return &pb.Member{Id: string(m.ID), Name: m.Name, Key: m.Key}, m.Key != "" && !known[string(m.ID)]
	})

	wouldDropOthers := len(c.Present.Forgotten)+len(unknown) > machine.MaxForgottenKeys
	if len(unknown) == 0 || wouldDropOthers {
		return nil
	}
	return []*pb.Command{remember(&pb.Remember{Forgotten: firstRemembered(unknown)})}
}

func (c Comparison) knownNodes() map[string]bool {
	known := lists.Set(c.Present.Removed)
	for _, m := range slices.Concat(c.Present.Members, c.Present.Forgotten) {
		known[string(m.ID)] = true
	}
	return known
}

// tokens ends the open tokens that the old log has ended, and counts the uses that only it has.
func (c Comparison) tokens() (next []*pb.Command) {
	usedBy := map[string][]string{}
	for _, t := range c.Old.Tokens {
		usedBy[t.ID] = t.UsedBy
	}

	var uses []*pb.TokenUse
	for _, t := range c.Present.Tokens {
		if !t.IsOpen(c.Now) {
			continue
		}
		if _, hasEnded := c.Old.Times[machine.TokenSubject(t.ID)]; hasEnded {
			next = append(next, &pb.Command{Do: &pb.Command_RevokeToken{RevokeToken: &pb.RevokeToken{Id: t.ID}}})
			continue
		}
		for _, node := range lists.Without(usedBy[t.ID], t.UsedBy) {
			uses = append(uses, &pb.TokenUse{Token: t.ID, Node: node})
		}
	}

	if len(uses) == 0 {
		return next
	}
	return append(next, remember(&pb.Remember{Uses: firstRemembered(uses)}))
}

// trees adds the trees that are newer than the restored state.
func (c Comparison) trees() []*pb.Command {
	return lists.Collect(c.Old.Trees, func(t machine.TreeInfo) (*pb.Command, bool) {
		put := &pb.PutTree{Name: t.Name, Id: t.ID, Generation: t.Generation}
		return &pb.Command{Do: &pb.Command_PutTree{PutTree: put}}, !c.knowsTree(t.Name)
	})
}

func (c Comparison) knowsTree(name string) bool {
	isOpen := slices.ContainsFunc(c.Present.Trees, func(t machine.TreeInfo) bool { return t.Name == name })
	return isOpen || slices.Contains(c.Present.EndedTrees, name)
}

// targets repeats the last decision on each target, unless the cluster has a later one. Removals come first, because they free addresses.
func (c Comparison) targets() []*pb.Command {
	var removals, puts []*pb.Command
	for _, name := range c.Old.Times.Targets() {
		subject := machine.TargetSubject(name)
		decidedAt := c.Old.Times[subject]
		if !c.Present.Times.Lacks(subject, decidedAt) {
			continue
		}

		isNamed := func(t cluster.Target) bool { return t.Name == name }
		target, isKept := lists.Find(c.Old.Targets, isNamed)
		isAddressTaken := slices.ContainsFunc(c.Present.Targets, func(t cluster.Target) bool {
			return isKept && !isNamed(t) && t.Address == target.Address
		})

		switch {
		case isKept && !isAddressTaken:
			puts = append(puts, &pb.Command{TimeNs: decidedAt, Do: &pb.Command_PutTarget{PutTarget: machine.FromTarget(target)}})
		case isKept: // another target has that address, unless this round removes it
		case slices.ContainsFunc(c.Present.Targets, isNamed):
			removal := &pb.RemoveTarget{Name: name}
			removals = append(removals, &pb.Command{TimeNs: decidedAt, Do: &pb.Command_RemoveTarget{RemoveTarget: removal}})
		default: // a member whose log has ended earlier must not add it
			removals = append(removals, remember(&pb.Remember{Times: []*pb.DecisionTime{{Subject: subject, TimeNs: decidedAt}}}))
		}
	}

	return slices.Concat(removals, puts)
}

func remember(r *pb.Remember) *pb.Command { return &pb.Command{Do: &pb.Command_Remember{Remember: r}} }

func firstRemembered[T any](all []T) []T { return all[:min(len(all), maxRemembered)] }
