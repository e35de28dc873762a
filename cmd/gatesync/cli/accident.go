package cli

import (
	"context"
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
	held, err := r.holder.Held(ctx, &pb.HeldRequest{Look: true})
	if err != nil {
		return nil, err
	}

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

// undoAccidents is client.Client.Restore. It prints the new revisions, and returns how many files are back.
func (a *app) undoAccidents(ctx context.Context, r restoring, accidents []client.Accident, endHold func() error) (files int, err error) {
	if len(accidents) == 0 { // so this node needs no daemon
		return 0, endHold()
	}

	var done []client.Recovery
	err = a.withOwnDaemon(ctx, r, func(ctx context.Context, own pb.LocalClient) error {
		how := client.CommitOptions{Author: a.person(), Wait: "live", Timeout: accidentTimeout}
		done, err = a.client(own).Restore(ctx, accidents, how, endHold)
		return err
	})

	for _, back := range done {
		n := len(client.Accident{Lost: back.Changes}.Files())
		fmt.Fprintf(a.textOut(), "revision %d brings back %s that %s had deleted on all nodes\n",
			back.Revision, text.Plural(n, "file"), back.Accident.Revisions())
		files += n
	}
	return files, err
}
