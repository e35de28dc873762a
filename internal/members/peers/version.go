package peers

import (
	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport/minversion"
)

// isTooOld reports whether a state comes from a program that this node refuses.
func isTooOld(s *pb.NodeState) bool { return minversion.TooOld(s.GetVersion(), s.GetFormat()) }

// checkVersion refuses a member whose program is too old.
func (p *Heartbeats) checkVersion(from cluster.NodeID, s *pb.NodeState) error {
	if !isTooOld(s) {
		return nil
	}

	who := string(from)
	if m, ok := cluster.Find(p.cfg.Members(), from); ok {
		who = m.Name
	}
	err := &minversion.Error{Who: "the member " + who, Version: s.GetVersion(), Advice: minversion.ClusterAdvice}
	if p.cfg.TooOld != nil {
		p.cfg.TooOld(from, err)
	}
	return err
}
