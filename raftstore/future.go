package raftstore

import (
	"reflect"

	"github.com/hashicorp/raft"
)

// resultOf waits for Raft's answer, or until Raft has ended.
//
// Raft never answers a request that is still in one of its queues at its end. Its futures have a field that ends
// such a wait, but Raft sets it only for requests of its own, and their types are not exported.
func (s *Store) resultOf(future raft.Future) error {
	request := reflect.Indirect(reflect.ValueOf(future))
	if ended := request.FieldByName("ShutdownCh"); ended.CanSet() { // a future that has failed at once has no such field
		ended.Set(reflect.ValueOf(s.raftEnded))
	}
	return future.Error()
}
