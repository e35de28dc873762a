package offline

import (
	"context"
	"errors"
	"log/slog"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/trees/content"
	"github.com/gatesync/gatesync/internal/trees/export"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
)

// Materialize streams a tree of a stopped node as of a revision. It reads the log to its
// end, because a daemon that was killed has not saved how far the log is committed, and a
// person misses the last minute most. The first message says up to which revision the log
// is surely committed.
func Materialize(ctx context.Context, cfg config.Config, req *pb.MaterializeRequest, take func(*pb.MaterializeEvent) error) (err error) {
	d := datadir.Dir(cfg.DataDir)
	if _, err := d.ReadNode(); err != nil {
		return err
	}
	lock, err := d.Lock()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	seen, err := datadir.ReadSeen(d.SeenPath())
	if err != nil {
		seen = datadir.SeenFile{} // then only the snapshot is sure
	}
	var unsure uint64 // the oldest revision that may not be committed
	r, err := raftstore.Replay(d.Raft(), 0, seen.Applied, func(t raftstore.Tailing) {
		if rev := t.Outcome.GetResult().GetRevision(); unsure == 0 {
			unsure = rev
		}
	})
	if err != nil {
		return err
	}
	known := uint64(r.Machine.Revision())
	if unsure > 0 {
		known = unsure - 1
	}
	blobs, err := content.OpenBlobs(d, cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, blobs.Close()) }()
	m := export.Tree{Log: r.Machine, Blobs: blobs, Send: take}
	return m.Stream(ctx, req, &pb.MaterializeHead{Known: known})
}
