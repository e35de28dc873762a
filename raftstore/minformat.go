package raftstore

import (
	"fmt"
	"strings"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// checkFormat holds a command back while the log is below Config.MinFormat. So no other part has to ask whether
// the log is new enough for a feature of those formats.
func (s *Store) checkFormat(cmd *pb.Command) error {
	active := s.machine.Format()
	if active >= s.cfg.MinFormat || leadsToUpgrade(cmd) {
		return nil
	}

	var older []string
	for _, m := range s.machine.Members() {
		if m.Format < s.cfg.MinFormat {
			older = append(older, m.Name)
		}
	}
	if len(older) == 0 {
		return cluster.NotCommitted(fmt.Errorf("the log has not reached format %d on this node yet; try again", s.cfg.MinFormat))
	}
	const advice = "the log has format %d, and takes no changes before format %d: upgrade and start %s, or use `gatesync remove`"
	return cluster.NotCommitted(fmt.Errorf(advice, active, s.cfg.MinFormat, strings.Join(older, ", ")))
}

// leadsToUpgrade reports whether a cluster may need a command to reach a newer format. Members announce their
// versions, those that stay old lose their vote and are removed, and a cluster without a majority is recovered.
func leadsToUpgrade(cmd *pb.Command) bool {
	switch cmd.GetDo().(type) {
	case *pb.Command_Noop, *pb.Command_SetFormat, *pb.Command_PutMember,
		*pb.Command_SetRole, *pb.Command_RemoveMember, *pb.Command_ForgetMember, *pb.Command_BeginIncarnation:
		return true
	}
	return false
}
