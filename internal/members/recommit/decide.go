package recommit

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

// comparer is Comparison.Access or Comparison.Settings.
type comparer func(Comparison) (next []*pb.Command, isDone bool)

var (
	errCAIsComing = errors.New("not all members that answer trust the newer CA yet")
	errOldFormat  = errors.New("the log's format is too old: upgrade the members that `gatesync status` names")
)

func (n *Node) compare(old machine.Decisions) Comparison {
	return Comparison{Old: old, Present: n.Log.Decisions(), Self: n.Self, Now: time.Now().UnixNano()}
}

// decide commits the lost decisions, until none is left or none is accepted.
func (n *Node) decide(ctx context.Context, old *machine.Machine, compare comparer) error {
	decisions := old.Decisions()
	for {
		if err := n.barrier(ctx); err != nil {
			return err
		}

		next, isDone := compare(n.compare(decisions))
		if isDone {
			return nil
		}
		if len(next) == 0 {
			return errCAIsComing
		}

		var failures []error
		for _, cmd := range next {
			if err := n.repeat(ctx, cmd); err != nil {
				failures = append(failures, err)
			}
		}
		if len(failures) == len(next) {
			return failures[0]
		}
	}
}

// repeat commits one command, in the way in which an operator's command would.
func (n *Node) repeat(ctx context.Context, cmd *pb.Command) (err error) {
	switch do := cmd.GetDo().(type) {
	case *pb.Command_RemoveMember:
		return n.remove(ctx, cluster.NodeID(do.RemoveMember.GetId()))
	case *pb.Command_PutAuthority:
		if do.PutAuthority.Authority, err = n.withCrossCertificate(do.PutAuthority.GetAuthority()); err != nil {
			return err
		}
	case *pb.Command_Remember, *pb.Command_PutTarget, *pb.Command_RemoveTarget:
		if n.Log.Format() < machine.DecisionsFormat { // it would record no time, so the comparison would never end
			return errOldFormat
		}
	case *pb.Command_DropAuthority:
		if names := n.AwaitsCertificates(ctx); len(names) > 0 {
			return fmt.Errorf("%s: no certificate of the newer CA yet", strings.Join(names, ", "))
		}
	}

	if err := machine.Commit(ctx, n.Log, commitTimeout, cmd); err != nil {
		return fmt.Errorf("%s: %w", nameOf(cmd), err)
	}
	n.Logger.Warn("repeated a decision that only this node's old log had", "what", nameOf(cmd))
	return nil
}

func (n *Node) remove(ctx context.Context, id cluster.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()

	name, isMember := n.Log.Member(id)
	if !isMember {
		name = string(id)
	}
	if err := n.Remove(ctx, id); err != nil {
		return fmt.Errorf("%s was removed, and cannot be removed again: %w", name, err)
	}
	n.Logger.Warn("removed a node again that this node's old log had removed", "name", name)
	return nil
}

// withCrossCertificate lets the cluster's present CA vouch for another one, so that members which are down do not delay it.
func (n *Node) withCrossCertificate(ca *pb.Authority) (*pb.Authority, error) {
	id, cert, key := n.Log.Cluster()
	cross, err := transport.CA{ClusterID: id, Cert: cert, Key: key}.CrossSign(ca.GetCertPem(), time.Now())
	return &pb.Authority{CertPem: ca.GetCertPem(), KeyPem: ca.GetKeyPem(), CrossPem: cross}, err
}

// nameOf returns the name of a command's field, such as put_rules. Its values may be secret.
func nameOf(cmd *pb.Command) string {
	m := cmd.ProtoReflect()
	return string(m.WhichOneof(m.Descriptor().Oneofs().ByName("do")).Name())
}
