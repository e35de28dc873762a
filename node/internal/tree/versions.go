package tree

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/policy/rules"
	"github.com/gatesync/gatesync/internal/product"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/pulse"
	"github.com/gatesync/gatesync/syncer"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/vfs"
)

// writersTime is how long a read-only tree waits for other nodes to commit the files of its version. Then it takes the cluster's.
const writersTime = time.Minute

// upgrade carries out what package product decides about the gateways' versions, for one opening of a tree.
type upgrade struct {
	of     *parts
	dir    product.Dir
	syncer *syncer.Syncer
	last   atomic.Pointer[product.Versions]

	releasing time.Time // since when; it belongs to run
}

func newUpgrade(of *parts, dir product.Dir) *upgrade {
	u := &upgrade{of: of, dir: dir}
	if u.last.Store(&product.Versions{}); !dir.HasVersions() {
		u.last.Store(&product.Versions{Own: product.NoVersion})
	}
	return u
}

// reported returns the version that the other nodes learn.
func (u *upgrade) reported() string { return u.last.Load().Own }

func (u *upgrade) clusterVersion() string {
	all := u.of.node.Log.Rules()
	if u.of.node.Newest != nil {
		_, all = u.of.node.Newest()
	}
	return rules.Of(all, u.of.name).Value(rules.GatewayVersion)
}

// brought implements loop.Config.OtherVersion.
func (u *upgrade) brought(p manifest.Path, e manifest.Entry) bool {
	own, common := u.syncer.Worktree().Root().ProductVersion(), u.clusterVersion()
	return own != "" && common != "" && own != common && !u.of.mounts.outdated(p, e)
}

func (u *upgrade) run(ctx context.Context) {
	if !u.dir.HasVersions() {
		return
	}
	ctx, ended := pulse.Part(ctx, "versions")
	defer ended()
	gate := vfs.NewGate(u.dir.Home)
	defer context.AfterFunc(ctx, gate.Hurry)()
	periodic.Every(ctx, watchInterval, func() {
		if err := u.step(ctx, gate); err != nil {
			u.of.owner.logger.Debug("cannot follow the gateways' versions yet", "err", err)
		}
	})
}

func (u *upgrade) step(ctx context.Context, gate *vfs.Gate) error {
	own, err := vfs.Pass(gate, "read", func() (string, error) { return u.dir.Version(), nil }, nil)
	if err != nil {
		return err
	}
	u.syncer.Worktree().Root().Glance() // in this order, the status is about the product that has that version
	st, err := u.syncer.LoopStatus(ctx)
	if err != nil {
		return err
	}
	kept := len(st.Noted[loop.GuardVersion]) + len(st.Noted[loop.GuardVersionChanged])
	v := product.Versions{Cluster: u.clusterVersion(), Others: u.others(), Kept: kept}
	if st.Scanned && !st.Joiner {
		v.Own = cmp.Or(own, product.NoVersion)
	}
	u.last.Store(&v)
	next := v.Next()
	if next != product.Release || u.releasing.IsZero() {
		u.releasing = time.Now()
	}
	switch {
	case next == product.Stay || !u.of.node.Members.LogRead() || !u.of.node.Log.Quorum():
	case next == product.Record:
		err = u.record(ctx, v)
	case st.Edits == manifest.EditsOffered || time.Since(u.releasing) > writersTime:
		u.syncer.ReleaseVersion()
	}
	return err
}

// others returns product.Versions.Others.
func (u *upgrade) others() map[string]string {
	n, versions := u.of.node, map[string]string{}
	for _, m := range n.Members.Others() {
		states, _ := n.Peer(m.ID)
		if i := slices.IndexFunc(states, func(t *pb.TreeState) bool { return t.GetName() == u.of.name }); i >= 0 {
			versions[m.Name] = states[i].GetProductVersion()
		} else if len(states) == 0 && !m.Witness {
			versions[m.Name] = ""
		}
	}
	return versions
}

// record makes this node's version the cluster's, unless another node was faster.
func (u *upgrade) record(ctx context.Context, v product.Versions) error {
	n := u.of.node
	present := rules.Find(n.Log.Rules().GetTrees(), u.of.name)
	set := rules.FromProto(present.GetRules())
	if set.Value(rules.GatewayVersion) != v.Cluster {
		return nil
	}
	set[rules.GatewayVersion] = []string{v.Own}
	return n.putRules(ctx, &pb.PutRules{
		Tree: u.of.name, Rules: set.Proto(), Expected: present.GetVersion(), Author: "gatesync", Node: n.File.Name, Id: rand.Text(),
	})
}
