package api

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/remote"
	"github.com/gatesync/gatesync/internal/rules"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

const (
	// rulesReportTimeout is how long a member may take to follow the rules, or to preview them.
	rulesReportTimeout = 30 * time.Second
	// maxRulesReports is how many members are asked at the same time.
	maxRulesReports = 64
	// maxRulesAuthor bounds the author of a change, and maxRulesError the error of a member, in bytes.
	maxRulesAuthor, maxRulesError = 200, 500
)

// Rules returns the cluster's rules as this node knows them, and the reports of the members.
func (s *localService) Rules(ctx context.Context, req *pb.RulesRequest) (*pb.RulesResponse, error) {
	if s.cfg.Rules == nil {
		return nil, status.Error(codes.Unimplemented, "this node has no rules")
	}
	log := s.cfg.Rules.Log
	if log.Quorum() || len(log.Trees()) == 0 { // otherwise the answer is what this node knows
		if err := s.read(ctx); err != nil {
			return nil, err
		}
	}
	res := &pb.RulesResponse{Rules: log.Rules(), NotSettable: s.whyNoRules()}
	for _, t := range log.Trees() {
		res.Trees = append(res.Trees, t.Name)
	}
	if req.GetHistory() {
		res.History = log.RuleChanges()
	}
	if req.GetAsk() == nil {
		return res, nil
	}
	members := slices.DeleteFunc(log.Members(), func(m cluster.Member) bool { return m.ID != s.cfg.Self && req.GetOnlySelf() })
	slices.SortFunc(members, func(a, b cluster.Member) int { return cmp.Compare(a.Name, b.Name) })
	res.Reports = make([]*pb.RulesReport, len(members))
	var asking errgroup.Group
	asking.SetLimit(maxRulesReports)
	for i, m := range members {
		asking.Go(func() error {
			res.Reports[i] = s.askRules(ctx, m, req.GetAsk())
			res.Reports[i].Node = m.Name
			return nil
		})
	}
	return res, asking.Wait()
}

// whyNoRules names a member that keeps the log from having rules, or returns "".
func (s *localService) whyNoRules() string {
	for _, m := range s.cfg.Log.Members() {
		if m.Format < machine.UnattendedFormat && s.cfg.Log.Format() < machine.UnattendedFormat {
			return fmt.Sprintf("the cluster's rules need log format %d: upgrade %s and any other member that `gatesync status` names",
				machine.UnattendedFormat, m.Name)
		}
	}
	return ""
}

// awaitRulesFormat waits while the leader is about to raise the log's format, as in a new cluster.
func (s *localService) awaitRulesFormat(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	changed, stop := s.cfg.Log.Watch()
	defer stop()
	for s.cfg.Log.Format() < machine.UnattendedFormat {
		if why := s.whyNoRules(); why != "" {
			return status.Error(codes.FailedPrecondition, why)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the log has not moved to format %d yet; try again: %w", machine.UnattendedFormat, s.explain(ctx.Err()))
		case <-changed:
		}
	}
	return nil
}

// askRules asks one member, which may be this node.
func (s *localService) askRules(ctx context.Context, m cluster.Member, req *pb.ReportRulesRequest) (report *pb.RulesReport) {
	ctx, cancel := context.WithTimeout(ctx, rulesReportTimeout)
	defer cancel()
	var err error
	switch {
	case m.ID == s.cfg.Self:
		report, err = s.cfg.Rules.ReportRules(ctx, req)
	case !s.cfg.Peers.Alive(m.ID):
		return &pb.RulesReport{Silent: true, Error: "it does not answer"}
	default:
		conn, dialErr := s.cfg.Dial.Dial(ctx, m.ID)
		if err = status.Error(codes.Unavailable, "no connection"); dialErr == nil {
			report, err = pb.NewMemberRulesClient(conn).ReportRules(ctx, req)
		}
	}
	switch status.Code(err) {
	case codes.OK:
		report.Error = cluster.PlainText(report.GetError(), maxRulesError)
		return report
	case codes.Unimplemented:
		return &pb.RulesReport{Silent: true, Error: "its version is older: upgrade it"}
	case codes.Unavailable:
		return &pb.RulesReport{Silent: true, Error: "it cannot be reached from here"}
	}
	return &pb.RulesReport{Error: cluster.PlainText(err.Error(), maxRulesError)}
}

// SetRules commits new rules of a tree. The result is their version, or a later one.
func (s *localService) SetRules(ctx context.Context, req *pb.PutRules) (*pb.SetRulesResponse, error) {
	if s.cfg.Rules == nil {
		return nil, status.Error(codes.Unimplemented, "this node has no rules")
	}
	if err := s.read(ctx); err != nil {
		return nil, err
	}
	if err := s.awaitRulesFormat(ctx); err != nil {
		return nil, err
	}
	put := &pb.PutRules{
		Tree: req.GetTree(), Rules: req.GetRules(), Expected: req.GetExpected(), Id: rand.Text(), Node: s.cfg.Name,
		Author: cluster.PlainText(cmp.Or(remote.ActorOf(ctx).User, req.GetAuthor()), maxRulesAuthor),
	}
	if err := s.do(ctx, &pb.Command{Do: &pb.Command_PutRules{PutRules: put}}); err != nil {
		return nil, err
	}
	if err := s.read(ctx); err != nil {
		return nil, fmt.Errorf("the rules were changed, but this node has not received them yet: %w", err)
	}
	return &pb.SetRulesResponse{Version: rules.Find(s.cfg.Rules.Log.Rules().GetTrees(), req.GetTree()).GetVersion()}, nil
}
