package recommit

import (
	"fmt"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Only the last version of each path returns. So a member whose log has ended earlier could not see that its own last version
// is outdated, and would undo a later one. The cluster therefore remembers each run of lost revisions that has returned.
//
// The subject of a run names its first revision. Its time is that revision's plus the length of the run,
// so that a longer run of another member replaces it.

func (p *planner) subjectOf(first *lostRevision) string {
	return fmt.Sprintf("revisions of %s from %d at %d", p.Tree, first.number, first.time)
}

// withoutReturned lists the lost revisions that are not known to be back.
func (p *planner) withoutReturned() (open []*lostRevision) {
	var left int64 // of the present run
	for _, r := range p.lost {
		if end, isKnown := p.Times[p.subjectOf(r)]; isKnown {
			left = max(left, end-r.time)
		}

		if left > 0 {
			left--
			r.stays = 0 // a longer log may have had the end of its rollout
		} else {
			open = append(open, r)
		}
	}
	return open
}

// returned lists the runs that the cluster does not remember in their full length.
func (p *planner) returned() (runs []*pb.DecisionTime) {
	var run *pb.DecisionTime
	end := func() {
		if run != nil && run.GetTimeNs() > p.Times[run.GetSubject()] {
			runs = append(runs, run)
		}
		run = nil
	}

	for _, r := range p.lost {
		switch {
		case r.stays != 0 || r.number == 0:
			end()
		case run == nil:
			run = &pb.DecisionTime{Subject: p.subjectOf(r), TimeNs: r.time + 1}
		default:
			run.TimeNs++
		}
	}
	end()
	return runs
}
