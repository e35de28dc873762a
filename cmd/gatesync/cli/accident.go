package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// This file lets `restore` undo the part of a mass deletion that was committed before the hold.

// accidentTimeout bounds that commit, and the wait for the gateways after it.
const accidentTimeout = time.Minute

// restoring is a restore on one node.
type restoring struct {
	holder pb.LocalClient
	isHere bool
}

// withOwnDaemon calls fn with the daemon of this node. Only that one reads the log and waits for the cluster on behalf of a command.
func (a *app) withOwnDaemon(ctx context.Context, r restoring, fn nodeFunc) error {
	if r.isHere {
		return fn(ctx, r.holder)
	}
	return a.runningNode(ctx, fn)
}

// findAccidents returns the accidents that a restore ends.
func (a *app) findAccidents(ctx context.Context, r restoring, req *pb.ResolveRequest) (found []client.Accident, err error) {
	held, _ := r.holder.Held(ctx, &pb.HeldRequest{Look: true}) // the restore meets the same obstacle, and explains it
	paths := lists.Map(req.GetPaths(), func(p []byte) manifest.Path { return manifest.Path(p) })
	items := lists.Filter(held.GetItems(), func(it *pb.HeldItem) bool {
		isInTree := req.GetTree() == "" || it.GetTree() == req.GetTree()
		return isInTree && (len(paths) == 0 || history.Within(manifest.Path(it.GetPath()), paths))
	})
	if len(items) == 0 {
		return nil, nil
	}

	err = a.withOwnDaemon(ctx, r, func(ctx context.Context, own pb.LocalClient) error {
		found, err = a.client(own).FindAccidents(ctx, a.client(r.holder), items, paths)
		return err
	})
	return found, err
}

// undoAccidents commits their files, and waits for the gateways. It returns how many files are back.
func (a *app) undoAccidents(ctx context.Context, r restoring, accidents []client.Accident) (files int, err error) {
	for _, accident := range accidents {
		err := a.withOwnDaemon(ctx, r, func(ctx context.Context, own pb.LocalClient) error {
			n, err := a.undoAccident(ctx, a.client(own), accident)
			files += n
			return err
		})
		if err != nil {
			return files, err
		}
	}
	return files, nil
}

func (a *app) undoAccident(ctx context.Context, daemon client.Client, accident client.Accident) (files int, err error) {
	how := client.CommitOptions{Author: a.person(), Wait: "live", Timeout: accidentTimeout, OnlyChanged: true}
	done, err := daemon.Commit(ctx, daemon.Undo(accident), how)
	if err != nil {
		return 0, accident.Unfinished(err)
	}
	if done.Revision == 0 { // another writer has brought them back
		return 0, nil
	}

	files = len(client.Accident{Lost: done.Changes}.Files())
	fmt.Fprintf(a.textOut(), "revision %d brings back %s that %s had deleted on all nodes\n",
		done.Revision, text.Plural(files, "file"), accident.Revisions())

	at, err := daemon.AwaitNodes(ctx, accident.Tree, done.Revision, how)
	if err != nil {
		return files, err
	}
	if err := at.Err(done.Revision, how); !errors.Is(err, client.ErrHeld) { // a restore may leave other changes held
		return files, err
	}
	return files, nil
}
