package tree

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/datadir"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// register waits until the cluster knows a tree, and returns the values for the marker of its
// root. The first node that proposes the tree creates it. All other nodes join it.
func (n *Node) register(ctx context.Context, name, preset, path string) (datadir.TreeFile, error) {
	mine := datadir.TreeFile{Name: name, ID: cluster.NewTreeID(), Generation: 1}
	if f, ok := n.Record.Tree(name); ok && f.New {
		mine = f
	}
	said := false
	for {
		t, known := lists.Find(n.Log.Trees(), func(t machine.TreeInfo) bool { return t.Name == name })
		if known {
			agreed := datadir.TreeFile{
				Name: name, ID: t.ID, Generation: t.Generation,
				Made: strings.HasSuffix(t.ID, mine.ID) && !mine.Returned, Returned: mine.Returned,
			}
			if agreed.Made {
				if err := n.putFirstRules(ctx, agreed, preset, path); err != nil {
					return mine, err
				}
			}
			return agreed, n.Record.SaveTree(agreed)
		}
		// A node that has rejoined does not propose trees, because it knows only those of
		// an earlier incarnation. It does begin an ended one again, because its settings ask for that.
		err := errUnknownTree
		if mine.Returned && n.Log.Ended(name, mine.ID) {
			mine.ID, mine.Returned = cluster.NewTreeID(), false
		}
		if !mine.Returned {
			err = n.putTree(ctx, mine)
		}
		if err != nil {
			if mine.Returned && !said {
				said = true
				n.Logger.Warn("the recovered cluster does not know a tree of this node, which leaves it alone: "+
					"to have it again, add it to gatesync.yaml of another member first", "tree", name)
			}
			n.Logger.Debug("cannot add the tree to the cluster yet", "tree", name, "err", err)
			if err := await.For(ctx, registerPause(err)); err != nil {
				return mine, err
			}
		}
	}
}

// registerPause returns the pause before the next attempt to propose a tree. It is longer
// after a refusal, because each refused command still takes room in the log.
func registerPause(err error) time.Duration {
	if errors.As(err, new(*machine.OutcomeError)) {
		return 5 * time.Second
	}
	return 200 * time.Millisecond
}

var errUnknownTree = errors.New("the recovered cluster does not know this tree")

func (n *Node) putTree(ctx context.Context, f datadir.TreeFile) error {
	put := &pb.PutTree{Name: f.Name, Id: f.ID, Generation: f.Generation}
	if err := machine.Commit(ctx, n.Log, 5*time.Second, &pb.Command{Do: &pb.Command_PutTree{PutTree: put}}); err != nil {
		return fmt.Errorf("tree %s: %w", f.Name, err)
	}
	n.Logger.Info("the cluster has a new tree", "tree", f.Name, "id", f.ID)
	return nil
}
