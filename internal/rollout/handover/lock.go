package handover

import (
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/rollout/turn"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/lease"
)

// holder is the same for all leaders, so that each can renew the lock of the one before.
const holder = "release"

// Lock is the lock of the gateways' turns. The zero value is free.
type Lock struct{ state *pb.Lock }

// LockAmong finds it among the locks of the log.
func LockAmong(locks []*pb.Lock) Lock { return Lock{lists.Named(locks, turn.LockName)} }

// Handover returns the gateways that are out for a release of any tree, or nil.
func (l Lock) Handover() *pb.Handover { return l.state.GetHandover() }

// Renewals changes whenever the holder shows that it lives.
func (l Lock) Renewals() uint64 { return l.state.GetRenewals() }

// For returns the gateways that are out for a release of one tree, or nil.
func (l Lock) For(tree string) *pb.Handover {
	if h := l.Handover(); h.GetTree() == tree {
		return h
	}
	return nil
}

// IsFreeFor reports whether neither a restart nor the release of another tree has the turn.
func (l Lock) IsFreeFor(tree string) bool {
	return l.state == nil || lease.Expired(l.state) || l.For(tree) != nil
}

// Request returns the request that takes or renews the lock for some gateways, or releases it if there are none.
func (l Lock) Request(h *pb.Handover) *pb.PutLock {
	own := &pb.Lock{Name: turn.LockName, Holder: holder, Node: "a release", Renewals: l.Renewals() + 1, Handover: h}
	switch {
	case len(h.GetNodes()) == 0:
		return &pb.PutLock{Action: pb.PutLock_RELEASE, Lock: own}
	case lease.Expired(l.state):
		return &pb.PutLock{Action: pb.PutLock_TAKE, Lock: own, Expired: l.state}
	}
	return &pb.PutLock{Action: pb.PutLock_TAKE, Lock: own}
}
