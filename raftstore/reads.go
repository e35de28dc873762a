package raftstore

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// machineReads lists the methods of [machine.Machine] that a Store offers unchanged.
// Reads use the local machine. Its state is committed, but on a node that does
// not lead it may be a moment old. Barrier waits for that moment.
type machineReads interface {
	View(tree string) (manifest.View, bool)
	Since(tree string, after manifest.Revision) ([]manifest.Commit, bool)
	History(tree string, from manifest.Revision, limit int) []manifest.Commit
	Oldest() manifest.Revision
	Revision() manifest.Revision
	Trees() []machine.TreeInfo
	TreesOf(node string) *pb.MemberTrees
	Ended(tree, id string) bool
	Cluster() (id string, caCert, caKey []byte) // the id is empty until this node knows it
	Format() uint32
	Member(id cluster.NodeID) (name string, ok bool)
	Removed(id cluster.NodeID) bool // the id of a removed node never comes back
	Forgotten() []cluster.Member
	MayReturn(id cluster.NodeID, key string) bool
	Secrets() *pb.StoredSecrets
	Locks() []*pb.Lock
	Rules() *pb.ClusterRules
	RuleChanges() []*pb.RuleChange
	TakenBack(tree string) (last manifest.Commit, later int)
	TookBack(tree string, after manifest.Revision) bool
	Targets() []cluster.Target // each with its pusher
	Shares(tree string) cluster.Shares
	Authorities() machine.Authorities
	Decisions() machine.Decisions
	Freeze() *machine.Frozen // for a backup
	Follows(id cluster.NodeID) bool
	Incarnation() cluster.Incarnation // the first for a log without entries
	CommitTimes(since time.Time) (newest manifest.Revision, times []time.Time)
	Starts() []*pb.IncarnationStart
}

// Tokens lists the join tokens that still let a node in.
func (s *Store) Tokens() []machine.Token { return s.machine.Tokens(time.Now().UnixNano()) }

// CheckToken returns the error with which the cluster would refuse a token. It does not
// use the token. A node that has joined with it may show it again.
func (s *Store) CheckToken(id string, secretDigest []byte, node string) error {
	return s.machine.CheckToken(id, secretDigest, node, time.Now().UnixNano())
}

// Heard returns when this node last knew a leader. Either it heard from one, or
// it led and a majority confirmed that within the lease. Heard returns zero if
// there never was a leader, if the disk of the log hangs, or on an observer,
// which does not hear from leaders itself. A leader that was stopped and
// continues counts only after a majority has answered again.
func (s *Store) Heard() time.Time {
	if s.Silent() || s.Follows(s.cfg.ID) {
		return time.Time{}
	}
	if s.raft.State() == raft.Leader {
		verified := s.led.latest(s.verifyLeader)
		servers := s.raft.GetConfiguration().Configuration().Servers
		confirmed := s.transport.heartbeats.confirmedAt(raft.ServerID(s.cfg.ID), servers, s.raft.CurrentTerm())
		if confirmed.Before(verified) { // on a slow link, the answers are still on their way
			return confirmed
		}
		return verified
	}
	if _, known := s.Leader(); !known {
		return time.Time{}
	}
	return s.raft.LastContact()
}

// Members lists the members by id, with their roles in Raft. A member that Raft
// does not know (yet) has no role. An observer that still has a vote, because it
// is leaving Raft, is listed as a voter.
func (s *Store) Members() []cluster.Member {
	roles := make(map[cluster.NodeID]cluster.Role)
	for _, srv := range s.raft.GetConfiguration().Configuration().Servers {
		roles[cluster.NodeID(srv.ID)] = roleOf(srv.Suffrage)
	}
	members := s.fsm.members()
	for i := range members {
		role := roles[members[i].ID]
		if role == cluster.Voter && members[i].Role == cluster.Follower {
			members[i].Wish = cluster.NonVoter // otherwise the leader would not take its vote away
		}
		if role == cluster.Voter || members[i].Role == "" {
			members[i].Role = role
		}
	}
	return members
}

// Servers lists the nodes in Raft's configuration, with ID and Role alone.
func (s *Store) Servers() ([]cluster.Member, error) {
	future := s.raft.GetConfiguration()
	return serversOf(future.Configuration()), future.Error()
}

func serversOf(c raft.Configuration) (servers []cluster.Member) {
	for _, srv := range c.Servers {
		servers = append(servers, cluster.Member{ID: cluster.NodeID(srv.ID), Role: roleOf(srv.Suffrage)})
	}
	return servers
}

func roleOf(s raft.ServerSuffrage) cluster.Role {
	if s == raft.Voter {
		return cluster.Voter
	}
	return cluster.NonVoter
}

// Leader returns the leader, as far as this node knows.
func (s *Store) Leader() (cluster.NodeID, bool) {
	_, id := s.raft.LeaderWithID()
	if cluster.NodeID(id) == s.cfg.ID && !s.cfg.MayLead() {
		return "", false
	}
	return cluster.NodeID(id), id != ""
}

// Quorum reports whether a majority works, as far as this node can see: it leads,
// or it has heard from a leader a moment ago. A leader without a majority gives
// up its leadership within the lease.
func (s *Store) Quorum() bool {
	if s.Silent() {
		return false
	}
	if s.raft.State() == raft.Leader {
		return s.cfg.MayLead()
	}
	_, known := s.Leader()
	return known && time.Since(s.raft.LastContact()) < s.raft.ReloadableConfig().HeartbeatTimeout+s.cfg.Tuning.Heartbeat/2
}

// CaughtUp reports whether this node has applied everything that was committed
// when it last found a leader, and still hears from that leader.
func (s *Store) CaughtUp() bool { return s.caughtUp.Load() && s.Quorum() }

// Stats returns Raft's own figures.
func (s *Store) Stats() map[string]string { return s.raft.Stats() }
