package node

import (
	"context"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/kinds/unit"
	"github.com/gatesync/gatesync/internal/members/leader"
	"github.com/gatesync/gatesync/internal/members/recommit"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// newWayBack returns the part that brings back what only a log has which this node has given up.
func (n *replication) newWayBack() *recommit.Node {
	return &recommit.Node{
		Self: n.file.Node, Dir: n.dir, Record: n.record, Log: n.log, LogRead: n.members.LogRead, Blobs: n.blobs, Content: n.carrier,
		HasTree: n.hasTree, Claims: n.claimsIn, Remove: n.removeMember, AwaitsCertificates: n.awaitsCertificates, Logger: n.logger,
	}
}

func (n *storage) hasTree(name string) bool {
	return slices.ContainsFunc(n.settings.current().Trees, func(t config.Tree) bool { return t.Name == name })
}

// claimsIn returns what the files of a tree serve. A name counts too, because the content may be gone. It counts only for
// archives such as a WAR, because other numbered files are mostly no versions of each other.
func (n *replication) claimsIn(tree string) unit.Reader {
	references := n.references(tree)
	return func(p manifest.Path, e manifest.Entry) (claims []unit.Claim) {
		if references != nil {
			claims = slices.Clone(references.Claims(p, e))
		}
		if isArchive := strings.HasSuffix(path.Ext(string(p)), "ar"); isArchive {
			claims = append(claims, unit.NameOf(p))
		}
		return claims
	}
}

func (n *storage) removeMember(ctx context.Context, id cluster.NodeID) error {
	leader, isKnown := n.log.Leader()
	if !isKnown {
		return cluster.ErrNoQuorum
	}

	conn, err := n.server.Dial(ctx, leader)
	if err != nil {
		return err
	}
	_, err = pb.NewClusterClient(conn).RemoveMember(ctx, &pb.RemoveMemberRequest{Id: string(id)})
	return err
}

func (n *membership) awaitsCertificates(ctx context.Context) []string {
	n.peers.Refresh(ctx) // a daemon that has just started has not heard from the members yet
	_, waits, _ := leader.NextCAStep(n.log.Authorities(), n.own.Certificates())
	return waits
}

func (n *replication) addLostLogStatus(s *status.Status) {
	s.LostLogTrouble = n.wayBack.Trouble()
	if n.dir.HasLostFiles() {
		s.LostFiles = n.dir.LostFiles()
	}
}

// cleanUpAfterRecommit runs the cleanup, but not while it would take the content of lost changes for unused.
func (n *replication) cleanUpAfterRecommit(ctx context.Context) error {
	pulse.Idle(ctx)
	if err := await.Poll(ctx, time.Second, func() bool { return !n.dir.HasLostChanges() }); err != nil {
		return err
	}
	return n.cleanup().Run(ctx)
}
