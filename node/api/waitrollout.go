package api

import (
	"context"
	"fmt"

	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// waitRollouts waits until no rollout has a change up to a revision, in one tree or, with an empty
// name, in all. It fails if a rollout is paused (*obstacleError), does not end in time, or takes such
// a change back.
func waitRollouts(ctx context.Context, log localLog, tree string, rev manifest.Revision) error {
	changed, stop := log.Watch()
	defer stop()
	paused := func(context.Context) *pb.Obstacle {
		if r := openRollout(log, tree, rev); r != nil {
			return pauseObstacle(r)
		}
		return nil
	}
	return untilObstacle(ctx, paused, func(ctx context.Context) error {
		for {
			known := log.Revision() >= rev // before the rollout, which begins with its revision
			r := openRollout(log, tree, rev)
			if err := takenBack(log, tree, rev); err != nil || known && r == nil {
				return err
			}
			select {
			case <-changed:
			case <-ctx.Done():
				if r == nil {
					return nil // this node lacks the revision, so it is late itself
				}
				return fmt.Errorf("the rollout of revision %d has not ended yet: see `gatesync rollout status`", r.Newest)
			}
		}
	})
}

// openRollout returns a rollout that has a change up to a revision, or nil.
func openRollout(log localLog, tree string, rev manifest.Revision) *manifest.Rollout {
	for _, name := range treeNames(log, tree) {
		if view, _ := log.View(name); view.Rollout != nil && view.Rollout.Base < rev {
			return view.Rollout
		}
	}
	return nil
}

// takenBack returns an error if a later revision has taken back a change up to a revision.
func takenBack(log localLog, tree string, rev manifest.Revision) error {
	for _, name := range treeNames(log, tree) {
		commits, _ := log.Since(name, rev)
		for _, c := range commits {
			if c.TakesBack != 0 && c.TakesBack <= rev {
				return fmt.Errorf("the change was taken back on all nodes by revision %d: %s", c.Revision, c.Message)
			}
		}
	}
	return nil
}

func treeNames(log localLog, only string) (names []string) {
	for _, t := range log.Trees() {
		if only == "" || t.Name == only {
			names = append(names, t.Name)
		}
	}
	return names
}
