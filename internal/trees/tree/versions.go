package tree

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/product"
	"github.com/gatesync/gatesync/syncer/rules"
)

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
	u.last.Store(&product.Versions{})
	if !dir.HasVersions() {
		u.last.Store(&product.Versions{Own: u.unversioned()})
	}
	return u
}

// reported returns the version that the other nodes learn.
func (u *upgrade) reported() string { return u.last.Load().Own }

// rules returns the newest rules of the tree.
func (p *parts) rules() *pb.RuleSet {
	all := p.node.Log.Rules()
	if p.node.Newest != nil {
		_, all = p.node.Newest()
	}
	return rules.Find(all.GetTrees(), p.name)
}

// checkFit returns an error if the tree's directory belongs to a product that would harm the other gateways.
func (p *parts) checkFit(t config.Tree, gate *vfs.Gate) error {
	dir := product.Of(t.Preset, t.Path)
	if !dir.HasVersions() {
		return nil
	}
	common := rules.FromProto(p.rules().GetRules()).Value(rules.GatewayVersion)
	return gate.Do("read", func() error { return dir.CheckFit(common) })
}

// brought implements loop.Config.OtherVersion.
func (u *upgrade) brought(p manifest.Path, e manifest.Entry) loop.Guard {
	set := rules.FromProto(u.of.rules().GetRules())
	own, common := u.syncer.Worktree().Root().ProductVersion(), set.Value(rules.GatewayVersion)
	if own == "" || common == "" || own == common {
		return ""
	}
	begun, err := strconv.ParseUint(set.Value(rules.UpgradeSince), 10, 64)
	if err != nil { // this gateway is the first
		begun = math.MaxUint64
	}
	return u.of.mounts.versionGuard(p, e, manifest.Revision(begun))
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
	present := u.of.rules()
	set := rules.FromProto(present.GetRules())
	v := product.Versions{Cluster: set.Value(rules.GatewayVersion), Begun: set[rules.UpgradeSince] != nil}
	v.Others = u.others(v.Cluster)
	v.Kept = len(st.Noted[loop.GuardVersion]) + len(st.Noted[loop.GuardVersionChanged]) + len(st.Noted[loop.GuardVersionEdited])
	if st.Scanned && !st.Joiner {
		v.Own = cmp.Or(own, u.unversioned())
	}
	u.last.Store(&v)
	n, next := u.of.node, v.Next()
	if next != product.Release || u.releasing.IsZero() {
		u.releasing = time.Now()
	}
	switch {
	case next == product.Stay || !n.Members.LogRead() || !n.Log.Quorum():
		return nil
	case next == product.Release:
		u.syncer.ReleaseVersion(loop.VersionReached{OnlyEdited: time.Since(u.releasing) < releaseDelay(st) && !n.Visit})
		return nil
	case next == product.Begin:
		set[rules.UpgradeSince] = []string{fmt.Sprint(uint64(st.Revision))}
	default:
		set[rules.GatewayVersion], set[rules.UpgradeSince] = []string{v.Own}, nil
	}
	return n.putRules(ctx, u.of.name, set, present, rand.Text())
}

// releaseDelay is how long unedited files wait for the edited ones of other nodes, because the first commit of a path wins.
// A read-only tree takes the cluster's files when all others have had their time.
func releaseDelay(st loop.Status) time.Duration {
	if st.Edits != manifest.EditsOffered {
		return time.Minute
	}
	return 3 * watchInterval
}

// unversioned returns the version of a tree without one. A health hook shows that a gateway reads it, so an upgrade must wait.
func (u *upgrade) unversioned() string {
	if u.of.Settings().Hooks.Health != "" {
		return ""
	}
	return product.NoVersion
}

// others returns product.Versions.Others. A silent node may have left the cluster's version since its last report.
func (u *upgrade) others(common string) map[string]string {
	n, versions := u.of.node, map[string]string{}
	for _, m := range n.Members.Others() {
		states, alive := n.Peer(m.ID)
		if i := slices.IndexFunc(states, func(t *pb.TreeState) bool { return t.GetName() == u.of.name }); i >= 0 {
			if versions[m.Name] = states[i].GetProductVersion(); !alive && versions[m.Name] == common {
				versions[m.Name] = ""
			}
		} else if len(states) == 0 && !m.Witness {
			versions[m.Name] = ""
		}
	}
	return versions
}
