package node

import (
	"time"

	"github.com/gatesync/gatesync/internal/standby"
	"github.com/gatesync/gatesync/node/trees"
)

// standbyStopTimeout is how long work on a standby copy may take to end. It gives up on a hung mount within seconds.
const standbyStopTimeout = 3 * time.Second

// standbyGuards makes a Guard for each tree that has a standby copy.
func (n *Node) standbyGuards() map[string]*standby.Guard {
	guards := map[string]*standby.Guard{}
	for _, t := range n.cfg.Trees {
		if t.Standby == "" || n.opts.DryRun {
			continue
		}
		guards[t.Name] = &standby.Guard{
			Dir: t.Standby, Policy: standby.Policy{After: t.StandbyDelay(), Return: t.StandbyReturn.Std()},
			Open: func() standby.Mover {
				if m, ok := n.movers.Of(t.Name); ok {
					return m
				}
				return nil
			},
			Facts:  func() standby.TreeFacts { return n.standbyFacts(t.Name) },
			Logger: n.logger.With("tree", t.Name),
		}
	}
	return guards
}

func (n *Node) standbyFacts(name string) (f standby.TreeFacts) {
	t, open := trees.Find(n.trees.All(), name)
	if !open {
		return f
	}
	view, known := t.Release.View(name)
	f.Revision, f.HasFiles = view.Revision, known && view.Manifest.Len() > 0
	_, f.Rejected = t.Syncer.Worktree().Root().State()
	f.Deploying = t.Release.Deployment() != nil
	return f
}

// startStandby starts after the trees, so that no switch runs while they stop.
func (n *Node) startStandby(s *stages) {
	for name, guard := range n.report.Standby {
		s.run("standby copy of "+name, standbyStopTimeout, guard.Run).flushes()
	}
}
