package raftstore

import (
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// logTraffic counts the bytes of commands that travel between nodes. It is safe for concurrent use.
type logTraffic struct{ received, sent atomic.Int64 }

// Traffic returns the bytes of the commands that this node has received and sent since its start.
// They include the content of small edits, which no carrier sees.
func (s *Store) Traffic() (received, sent int64) {
	return s.transport.traffic.received.Load(), s.transport.traffic.sent.Load()
}

func commandBytes(entries []*raft.Log) (n int64) {
	for _, e := range entries {
		if e.Type == raft.LogCommand {
			n += int64(len(e.Data))
		}
	}
	return n
}
