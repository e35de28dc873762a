package raftstore

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/hashicorp/raft"
)

// incomingSnapshot is a snapshot from a leader that is on this node's disk as a whole.
// Raft reads a snapshot on its main goroutine, which also votes. If it read from
// the network, a leader that stops in the middle would take this node's vote
// along.
type incomingSnapshot struct {
	rpc  raft.RPC
	then uint64 // strict.changes when the leader began to send it
}

// errOvertaken means that the leader gave a snapshot up and went on otherwise.
// Raft must not install it then: that would undo entries that this node has
// acknowledged since.
var errOvertaken = errors.New("newer entries arrived while the snapshot was on its way")

// receive reads a snapshot from the network into a file, and hands it to pass.
// It returns when Raft has answered or the transport closes.
func (t *validatingTransport) receive(rpc raft.RPC, req *raft.InstallSnapshotRequest, then uint64) {
	file, err := t.spool(rpc.Reader, req.Size)
	if err != nil {
		_, _ = io.Copy(io.Discard, rpc.Reader) // the next command begins behind the snapshot
		rpc.Respond(nil, fmt.Errorf("receive a snapshot: %w", err))
		return
	}
	defer func() { _ = file.Close() }()
	answer := make(chan raft.RPCResponse, 1)
	select {
	case t.arrived <- incomingSnapshot{rpc: raft.RPC{Command: req, Reader: file, RespChan: answer}, then: then}:
	case <-t.stop:
		return
	}
	select {
	case a := <-answer:
		rpc.Respond(a.Response, a.Error)
	case <-t.stop:
	}
}

// spool copies size bytes into a file without a name, so that a crash leaves
// nothing behind.
func (t *validatingTransport) spool(from io.Reader, size int64) (file *os.File, err error) {
	if file, err = os.CreateTemp(t.dir, "incoming-*.snapshot"); err != nil {
		return nil, err
	}
	if err = os.Remove(file.Name()); err == nil {
		_, err = io.CopyN(file, from, size)
	}
	if err == nil {
		_, err = file.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}
