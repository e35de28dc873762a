package offline

import (
	"context"
	"errors"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/datadir"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
)

// Readmit has the cluster admit the next node of a data directory while the present one still
// runs, so that a refusal interrupts nothing. The caller holds the directory's lock, and store is
// the id of its blob store. After the daemon has stopped, Join with Again completes the same join.
func Readmit(ctx context.Context, cfg config.Config, store string, o JoinOptions) error {
	d := datadir.Dir(cfg.DataDir)
	o.Again = true
	tok, err := joinToken(ctx, o)
	if err != nil {
		return err
	}
	j, err := beginJoin(d)
	if err != nil {
		return err
	}
	req, _, err := joinRequest(cfg, tok, j, nil, o)
	if err != nil {
		return err
	}
	req.Store = store
	describeFormer(req, d, o)
	_, err = askMember[pb.JoinResponse](ctx, o.Via, tok, pb.Join_Join_FullMethodName, req)
	if errors.Is(err, cluster.ErrNotMember) { // admitted earlier, and removed again
		return errors.Join(err, d.RemoveJoining())
	}
	return err
}

// describeFormer adds the node that the data directory had before to a request. With Unattended,
// the request can succeed only in that node's cluster.
func describeFormer(req *pb.JoinRequest, d datadir.Dir, o JoinOptions) {
	old, err := d.ReadNode()
	if !o.Again || err != nil {
		return
	}
	req.Former = &pb.FormerNode{Id: string(old.Node), Incarnation: uint64(old.CurrentIncarnation()), Usable: o.KeepMember}
	if o.Unattended {
		req.RootClusters = append(req.RootClusters, old.Cluster)
	}
}

// retireFormer moves the former node of a data directory away, and notes in made what the new one takes over.
// The new node brings back what only the former's log has, as after any other restore of a majority.
func retireFormer(d datadir.Dir, cfg config.Config, old datadir.NodeFile, res *pb.JoinResponse, made *Made, o JoinOptions) error {
	isSameIncarnation := uint64(old.CurrentIncarnation()) == res.GetIncarnation()
	wasOutside := isSameIncarnation && made.Replaced == "" && (old.Left || !res.GetFormerWasKept())
	made.wasOutside = wasOutside && !o.Adopt && !isBroken(d, cfg)

	if err := d.KeepLostLog(res.GetClusterId()); err != nil && !errors.Is(err, datadir.ErrUnreadableLog) {
		return err
	}
	if d.HasLostChanges() {
		made.lostTrees = lists.Filter(old.Trees, func(t datadir.TreeFile) bool { return lists.Named(res.GetTrees(), t.Name) == nil })
	}
	return d.Retire(o.now())
}

// isBroken reports whether the node of a locked data directory cannot start. Its removal is then a step of its repair,
// so its edits still count.
func isBroken(d datadir.Dir, cfg config.Config) bool {
	old, err := d.ReadNode()
	if err != nil || d.LostLog(old) != nil || d.LostIdentity(datadir.IdentityFiles(cfg)) != nil {
		return true
	}

	_, err = raftstore.Replay(d.Raft(), 0, 0, func(raftstore.Tailing) {})
	return errors.As(err, new(*raftstore.DamagedError))
}
