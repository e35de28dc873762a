package api

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// This file decides whose place a joiner takes. It is pure; succession.go collects the evidence.

// successorSilence is how long a member must be silent before a node that the cluster no longer
// lists takes its name back. The member has probably replaced that node, and a restart must not
// cost it its place.
const successorSilence = 10 * time.Minute

// overlap is what a member has in common with a joiner. Of several silent members, the joiner
// replaces the one with the lowest value.
type overlap int

const (
	sameDirectory   overlap = iota // the member is the former node of the joiner's data directory
	sameName                       // the name under which the joiner asks to join
	sameHost                       // the address, and a name that comes from the joiner's default name
	sameDefaultName                // the joiner can have another name if the member answers
	sameAddress
)

// presence says whether a member answers.
type presence int

const (
	undecided presence = iota
	answering
	silent
)

// rival is a member that has the name, the address or the data directory of a joiner.
type rival struct {
	cluster.Member
	overlap  overlap
	presence presence
}

// rivalsOf lists the rivals of a joiner, the most probable predecessor first. started reports
// whether a member's daemon has probably run since it joined.
func rivalsOf(req *pb.JoinRequest, members []cluster.Member, started func(cluster.Member) bool) (rivals []rival) {
	for _, m := range members {
		r := rival{Member: m}
		switch {
		case string(m.ID) == req.GetFormer().GetId():
			r.overlap = sameDirectory
		case m.Name == req.GetName():
			r.overlap = sameName
		case equalAddresses(m.Address, req.GetAddress()) && derivedName(m.Name, req.GetDefaultName()):
			r.overlap = sameHost
		case m.Name == req.GetDefaultName() && started(m) && !equalHosts(m.Address, req.GetAddress()):
			r.overlap = sameDefaultName // several nodes on one machine have the same default name
		case sharesAddress(req, m):
			r.overlap = sameAddress
		default:
			continue
		}
		rivals = append(rivals, r)
	}
	slices.SortStableFunc(rivals, func(a, b rival) int {
		return cmp.Or(cmp.Compare(a.overlap, b.overlap), cmp.Compare(b.Joined, a.Joined))
	})
	return rivals
}

// sharesAddress reports whether other nodes would look for the member and the joiner at one
// address. Observers behind different NATs may have equal addresses, because they are not dialed.
func sharesAddress(req *pb.JoinRequest, m cluster.Member) bool {
	return !req.GetFollower() && equalAddresses(m.Address, req.GetAddress())
}

// equalAddresses reports whether two addresses name one port. Port 0 is chosen at the start.
func equalAddresses(a, b string) bool {
	return a != "" && strings.EqualFold(a, b) && !strings.HasSuffix(a, ":0")
}

func equalHosts(a, b string) bool {
	hostA, _, errA := net.SplitHostPort(a)
	hostB, _, errB := net.SplitHostPort(b)
	return errA == nil && errB == nil && strings.EqualFold(hostA, hostB)
}

// derivedName reports whether name is base, or base with a number, like gw-2.
func derivedName(name, base string) bool {
	number, ok := strings.CutPrefix(name, base+"-")
	_, err := strconv.ParseUint(number, 10, 32)
	return base != "" && (name == base || ok && err == nil)
}

// minSilence returns how long the rival must have been silent before the joiner may replace it.
func (r rival) minSilence(req *pb.JoinRequest) time.Duration {
	if req.GetFormer().GetId() != "" && r.overlap != sameDirectory {
		return successorSilence
	}
	return 0
}

// choosePredecessor returns the member whose place a joiner takes, or nil, or the refusal.
func choosePredecessor(req *pb.JoinRequest, rivals []rival) (*cluster.Member, error) {
	var chosen *cluster.Member
	for _, r := range rivals {
		if err := r.refusal(req); err != nil {
			return nil, err
		}
		if chosen == nil && r.presence == silent {
			chosen = &r.Member
		}
	}
	return chosen, nil
}

// refusal returns why the rival keeps the joiner out, or nil.
func (r rival) refusal(req *pb.JoinRequest) error {
	returning := req.GetFormer().GetId() != ""
	nameTaken := func(format string, args ...any) error {
		return denied("the name %q belongs to node %s"+format, append([]any{r.Name, r.ID}, args...)...)
	}
	switch {
	case r.overlap == sameDirectory && (r.presence == answering || req.GetFormer().GetUsable()):
		return refused("the node of this data directory is still the member %s (%s): run it, or `gatesync remove %[1]s` first",
			r.Name, r.ID)
	case r.overlap == sameName && returning && r.presence != silent:
		return nameTaken(" at %s, which has taken this node's place. This node keeps its files and edits. To run both, "+
			"change `name` in this node's gatesync.yaml. To go back to this node, stop the other one and run `gatesync remove %s`",
			r.Address, r.Name)
	case r.Name == req.GetName() && r.presence == answering:
		return nameTaken(", which answers at %s; choose another name, or stop that node first", r.Address)
	case sharesAddress(req, r.Member) && r.presence == answering:
		return refused("the address %s belongs to the member %s, which answers: pass --advertise with an address "+
			"at which the members reach this node; the token is still good", r.Address, r.Name)
	}
	return nil
}
