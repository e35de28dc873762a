package raftstore

import (
	"fmt"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/inline"
)

// contentLogs is a log that stores an entry only after the content inside it is durable in the blob
// store. So Raft's acknowledgement is also a receipt, and the log can drop the entry at any time.
type contentLogs struct {
	logs
	keep func(files [][]byte) error // may be nil
}

// StoreLog implements raft.LogStore.
func (l contentLogs) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (l contentLogs) StoreLogs(entries []*raft.Log) error {
	var files [][]byte
	for _, e := range entries {
		var cmd pb.Command
		if e.Type == raft.LogCommand && proto.Unmarshal(e.Data, &cmd) == nil {
			inside, _ := inline.Unpack(cmd.GetPropose()) // a malformed entry has none, and the machine refuses it
			files = append(files, inside...)
		}
	}
	if len(files) > 0 && l.keep != nil {
		if err := l.keep(files); err != nil {
			return fmt.Errorf("store the content of a log entry: %w", err)
		}
	}
	return l.logs.StoreLogs(entries)
}
