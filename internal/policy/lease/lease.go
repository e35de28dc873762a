package lease

import (
	"time"

	"google.golang.org/protobuf/proto"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

const (
	// RenewInterval is the pause between two requests of a holder.
	RenewInterval = 2 * time.Second
	// RequestTimeout bounds one request.
	RequestTimeout = 5 * time.Second
	// Validity is how long a holder may work without a renewal. It covers an election or a restart of the daemon.
	Validity = 20 * time.Second
	// StopTime is how long the holder then has to end its command.
	StopTime = 7 * time.Second
	// Expiry is how long a lock must be without a renewal before a waiter takes it.
	Expiry = Validity + StopTime + 3*time.Second
)

// Lease is what one run knows of a lock.
type Lease struct {
	own        *pb.Lock
	other      *pb.Lock // the last seen state with another holder
	otherSince time.Time
	validUntil time.Time
	wasInUse   bool
}

// New returns the Lease of a run with a unique id.
func New(name, holder, node string) *Lease {
	return &Lease{own: &pb.Lock{Name: name, Holder: holder, Node: node}}
}

// Request returns the next request.
func (l *Lease) Request(action pb.PutLock_Action, now time.Time) *pb.PutLock {
	l.own.Renewals++
	req := &pb.PutLock{Action: action, Lock: proto.CloneOf(l.own)}
	if action == pb.PutLock_TAKE && l.other != nil && now.Sub(l.otherSince) >= Expiry {
		req.Expired = l.other
	}
	return req
}

// Answered records the state of the lock after a request that was sent at one time, and answered at another.
func (l *Lease) Answered(req *pb.PutLock, state *pb.Lock, sent, now time.Time) {
	own, changed := state.GetHolder() == l.own.GetHolder(), !proto.Equal(state, l.other)
	l.wasInUse = l.wasInUse || l.other != nil && changed && (!own || req.GetExpired() == nil)
	switch {
	case own:
		l.validUntil, l.other = sent.Add(Validity), nil
	case changed:
		l.validUntil, l.other, l.otherSince = time.Time{}, state, now
	default:
		l.validUntil = time.Time{}
	}
}

// ValidUntil returns until when the run may work. It is zero if the run does not hold the lock.
func (l *Lease) ValidUntil() time.Time { return l.validUntil }

// WasInUse reports whether another holder has shown that it lives, by a renewal or a release.
func (l *Lease) WasInUse() bool { return l.wasInUse }
