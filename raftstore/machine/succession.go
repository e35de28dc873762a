package machine

import (
	"slices"

	"google.golang.org/protobuf/proto"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// admit makes a joiner a member, or returns the refusal and changes nothing.
//
// With a predecessor, the joiner takes that member's place in the same step: the predecessor is
// forgotten, its name is free, and the role that an operator chose for it passes to the joiner. No
// token is revoked. The joiner has its own id, so Raft treats it as a new server without a vote.
// The machine cannot know who answers; the proposer has asked the leader.
func (s *state) admit(m *pb.Member, predecessor string, now int64) *pb.Outcome {
	if predecessor == "" {
		if o := s.admissible(m); o != nil {
			return o
		}
		s.setMember(m, now)
		return nil
	}
	if !s.has(UnattendedFormat) {
		return refuse(CodeFormat, "the log's format is too old to replace a member: upgrade the members that `gatesync status` names")
	}
	old, ok := s.members[predecessor]
	if !ok {
		return refuse(CodePlaceTaken, "node %q left the cluster while this node was taking its place; try again", predecessor)
	}
	delete(s.members, predecessor)
	o := s.admissible(m)
	s.members[predecessor] = old
	if o != nil {
		return o
	}
	s.dropMember(predecessor) // it may return with its data directory, under another name
	s.rememberKey(old)
	s.setMember(m, now)
	successor := proto.CloneOf(s.members[m.GetId()])
	if !successor.GetFollower() {
		successor.Wish, successor.SucceedsVoter = old.GetWish(), slices.Contains(s.voters, predecessor)
	}
	s.members[m.GetId()] = successor
	return nil
}
