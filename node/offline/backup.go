package offline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/gatesync/gatesync/backup"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/policy/rules"
	"github.com/gatesync/gatesync/node/content"
	"github.com/gatesync/gatesync/node/datadir"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
)

// Backup writes a backup of a stopped node, up to the newest entry that the node knew to be
// committed. It changes nothing in the data directory. skipped is the number of newer
// entries in the log.
func Backup(ctx context.Context, cfg config.Config, version string, out io.Writer) (skipped uint64, err error) {
	d := datadir.Dir(cfg.DataDir)
	f, err := d.ReadNode()
	if err != nil {
		return 0, err
	}
	lock, err := d.Lock()
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	seen, err := datadir.ReadSeen(d.SeenPath())
	if err != nil {
		return 0, fmt.Errorf("how far this node's log is committed is not known (%w): start its daemon, then make the backup", err)
	}
	r, err := raftstore.Replay(d.Raft(), max(seen.Applied, 1), 0, nil)
	if err != nil {
		return 0, err
	}
	if id, _, _ := r.Machine.Cluster(); id != f.Cluster {
		return 0, errors.New("this node has not received the cluster's log, or never knew how much of it is committed: make the backup on another member, or with its daemon running")
	}
	blobs, err := content.OpenBlobs(d, cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, blobs.Close()) }()
	by := &pb.BackupHeader{Node: f.Name, Version: version, TimeNs: time.Now().UnixNano(), Rules: rules.ForBackup(cfg)}
	_, err = backup.Write(ctx, out, by, r.Machine.Freeze(), blobs)
	return r.End - r.Last, err
}
