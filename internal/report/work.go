package report

import (
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/work"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/internal/trees/content"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// longWork lists the long work of this node. Trees that wait for content are left out, because
// they say nothing about the remaining time.
func (r *Report) longWork() []work.Status {
	list := r.Work.Status(time.Now())
	if !slices.ContainsFunc(list, func(w work.Status) bool { return w.What == content.Fetching }) {
		return list
	}
	return slices.DeleteFunc(list, func(w work.Status) bool { return w.What == trees.CatchingUp })
}

// reportedWork describes long-running work for other nodes.
func reportedWork(list []work.Status) (out []*pb.LongWork) {
	for _, w := range list {
		out = append(out, &pb.LongWork{
			What: w.What, Tree: w.Tree, SinceNs: w.Since.UnixNano(), ItemsDone: w.Done.Items, ItemsTotal: w.Total.Items, BytesDone: w.Done.Bytes, BytesTotal: w.Total.Bytes,
			ItemsPerSecond: w.ItemsPerSecond, BytesPerSecond: w.BytesPerSecond, SecondsLeft: w.SecondsLeft,
		})
	}
	return out
}

// heardWork is the opposite of reportedWork.
func heardWork(list []*pb.LongWork) (out []work.Status) {
	for _, w := range list {
		out = append(out, work.Status{
			What: w.GetWhat(), Tree: w.GetTree(), Since: time.Unix(0, w.GetSinceNs()),
			Done: work.Amount{Items: w.GetItemsDone(), Bytes: w.GetBytesDone()}, Total: work.Amount{Items: w.GetItemsTotal(), Bytes: w.GetBytesTotal()},
			ItemsPerSecond: w.GetItemsPerSecond(), BytesPerSecond: w.GetBytesPerSecond(), SecondsLeft: w.GetSecondsLeft(),
		})
	}
	return out
}
