package raftstore

import (
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/gatesync/gatesync/cluster"
)

// hangingLogs is a disk whose writes hang while it is shut.
type hangingLogs struct {
	logs
	gate    atomic.Pointer[logGate] // nil: open
	waiting atomic.Bool
}

// logGate holds writes back.
type logGate struct {
	opened chan struct{}
	err    error // the result of the writes that have waited
}

// disksThatHang gives such a disk to each node that is opened from now on.
func (c *testCluster) disksThatHang() map[cluster.NodeID]*hangingLogs {
	disks := map[cluster.NodeID]*hangingLogs{}
	c.wrap = func(id cluster.NodeID) func(logs) logs {
		return func(l logs) logs {
			disks[id] = &hangingLogs{logs: l}
			return disks[id]
		}
	}
	return disks
}

// shut lets writes hang until the first call of open. With an error they fail then.
func (h *hangingLogs) shut() (open func(error)) {
	gate := &logGate{opened: make(chan struct{})}
	h.gate.Store(gate)
	var once sync.Once
	return func(err error) {
		once.Do(func() {
			h.gate.Store(nil)
			gate.err = err
			close(gate.opened)
		})
	}
}

// hangs reports whether a write waits.
func (h *hangingLogs) hangs() bool { return h.waiting.Load() }

func (h *hangingLogs) StoreLogs(l []*raft.Log) error {
	if gate := h.gate.Load(); gate != nil {
		h.waiting.Store(true)
		<-gate.opened
		h.waiting.Store(false)
		if gate.err != nil {
			return gate.err
		}
	}
	return h.logs.StoreLogs(l)
}
