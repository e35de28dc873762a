package api

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

// ReturnConfig holds the dependencies of the service for nodes that have left or were forgotten.
type ReturnConfig struct {
	Join JoinConfig
	// Verify checks a certificate and the proof of its key. With an own PKI the id is "".
	Verify  func(chainDER [][]byte, csrDER []byte) (id cluster.NodeID, name string, err error)
	Removed func(cluster.NodeID) bool
	// MayReturn reports whether the holder of a key was the member with an id.
	MayReturn func(id cluster.NodeID, key string) bool
}

// returnService readmits nodes that show the key with which they were members, and were never removed.
type returnService struct {
	pb.UnimplementedReturnServer
	cfg  ReturnConfig
	join *joinServer
}

// NewReturn returns the service for nodes that have left or were forgotten.
func NewReturn(cfg ReturnConfig) pb.ReturnServer {
	return &returnService{cfg: cfg, join: &joinServer{cfg: cfg.Join}}
}

// Return implements pb.ReturnServer. It fails with cluster.ErrNotMember if the caller needs a token.
func (s *returnService) Return(ctx context.Context, req *pb.ReturnRequest) (*pb.ReturnResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	res, err := s.readmit(ctx, req)
	if err != nil {
		s.cfg.Join.Refusals.Note(remoteHost(ctx), "return", fmt.Errorf("%q: %w", cluster.Excerpt(req.GetMember().GetName()), err))
		return nil, err
	}
	if res.GetReadmitted() {
		s.cfg.Join.Logger.Info("a node has returned", "name", res.GetName(), "id", req.GetMember().GetId())
	}
	res.Members = s.join.knownMembers()
	return res, nil
}

// readmit makes a node that the cluster has forgotten a member again. A node that was removed stays out.
func (s *returnService) readmit(ctx context.Context, req *pb.ReturnRequest) (*pb.ReturnResponse, error) {
	log, m := s.cfg.Join.Log, req.GetMember()
	ownPKI, err := s.authenticate(req)
	if err != nil {
		return nil, err
	}

	if err := log.Barrier(ctx); err != nil {
		return nil, retriable(err)
	}
	members := log.Members()
	if known, ok := cluster.Find(members, cluster.NodeID(m.GetId())); ok {
		return &pb.ReturnResponse{Name: known.Name}, nil
	}

	// A cluster that was restored from a backup does not know all nodes that it must refuse.
	otherIncarnation := cluster.Incarnation(req.GetIncarnation()) != log.Incarnation()
	if s.cfg.Removed(cluster.NodeID(m.GetId())) || otherIncarnation {
		return nil, cluster.ErrNotMember
	}

	key, err := transport.KeyOfRequest(req.GetCsrDer())
	if err != nil {
		return nil, invalid("%v", err)
	}
	if !s.cfg.MayReturn(cluster.NodeID(m.GetId()), key) {
		return nil, cluster.ErrNotMember
	}

	m.Key = ""
	if !ownPKI { // which knows a node by its name
		m.Key = key
		if err := s.forgetSuccessor(ctx, m, members); err != nil {
			return nil, retriable(err)
		}
		m.Name = text.FreeName(m.GetName(), lists.Map(log.Members(), func(o cluster.Member) string { return o.Name }))
	}
	m.JoinedNs = s.cfg.Join.Now().UnixNano()
	roleIsAutomatic := !m.GetFollower() && m.GetWish() == ""
	if roleIsAutomatic && s.join.follower(&pb.JoinRequest{NodeId: m.GetId()}) {
		m.Follower = true
		m.Standby = true
	}

	readmit := &pb.Command{Do: &pb.Command_ReadmitMember{ReadmitMember: &pb.ReadmitMember{Member: m}}}
	switch err := machine.Commit(ctx, log, joinTimeout, readmit); {
	case ownPKI && isCode(err, machine.CodeNameTaken):
		return nil, cluster.ErrNotMember
	case err != nil && !isCode(err, machine.CodeMemberExists): // then an earlier attempt got through
		return nil, err
	}
	return &pb.ReturnResponse{Readmitted: true, Name: m.GetName()}, nil
}

// authenticate checks that the certificate belongs to the node that the request describes.
// ownPKI is true for a certificate from the operator's own CA, which has the node's name and not its id.
func (s *returnService) authenticate(req *pb.ReturnRequest) (ownPKI bool, err error) {
	id, name, err := s.cfg.Verify(req.GetCertificatesDer(), req.GetCsrDer())
	if err != nil {
		return false, denied("%v", err)
	}

	m := req.GetMember()
	if !cluster.IsNodeID(m.GetId()) || !cluster.IsName(m.GetName()) || len(m.GetAddress()) > cluster.MaxAddress {
		return false, invalid("a node needs an id, a name and an address")
	}

	ownPKI = id == ""
	matches := string(id) == m.GetId()
	if ownPKI {
		matches = name == m.GetName()
	}
	if !matches {
		return false, denied("the certificate belongs to another node")
	}
	return ownPKI, nil
}

// forgetSuccessor forgets a silent member without a vote that has both the name and the address of a returning node.
// Their machine was restored from a snapshot that is older than its rebuild.
func (s *returnService) forgetSuccessor(ctx context.Context, m *pb.Member, members []cluster.Member) error {
	i := slices.IndexFunc(members, func(o cluster.Member) bool { return o.Name == m.GetName() && o.Address == m.GetAddress() })
	if i < 0 || members[i].Role == cluster.Voter || s.cfg.Join.Peers == nil {
		return nil
	}
	if is, err := s.join.presence(ctx, members[i], 0); is != silent {
		return err
	}
	forget := &pb.ForgetMember{Id: string(members[i].ID)}
	brief, cancel := context.WithTimeout(ctx, 2*time.Second) // only the leader succeeds, and the node asks one member after the other
	defer cancel()
	if _, err := s.cfg.Join.Log.Do(brief, &pb.Command{Do: &pb.Command_ForgetMember{ForgetMember: forget}}); err != nil {
		return err
	}
	return s.cfg.Join.Log.Barrier(ctx)
}
