package lease

import (
	"encoding/hex"
	"path/filepath"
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
	// Expiry is how long a lock must be without a renewal before a daemon marks it as expired.
	Expiry = Validity + StopTime + 3*time.Second
)

// RunsDir is the folder of a data directory with a file for each run that may still write.
const RunsDir = "lock-holders"

// RunFile returns the path of a run's file.
func RunFile(dataDir, holder string) string {
	return filepath.Join(dataDir, RunsDir, hex.EncodeToString([]byte(holder)))
}

// Lease is what one run knows of a lock.
type Lease struct {
	own        *pb.Lock
	other      *pb.Lock // the last seen state with another holder
	validUntil time.Time
	wasInUse   bool
}

// New returns the Lease of a run with a unique id.
func New(name, holder, node string) *Lease {
	return &Lease{own: &pb.Lock{Name: name, Holder: holder, Node: node}}
}

// Request returns the next request.
func (l *Lease) Request(action pb.PutLock_Action) *pb.PutLock {
	l.own.Renewals++
	req := &pb.PutLock{Action: action, Lock: proto.CloneOf(l.own)}
	if action == pb.PutLock_TAKE && Expired(l.other) {
		req.Expired = l.other
	}
	return req
}

// Answered records the state of the lock after a request that was sent at some time.
func (l *Lease) Answered(state *pb.Lock, sent time.Time) {
	own, changed := state.GetHolder() == l.own.GetHolder(), l.other != nil && !proto.Equal(state, l.other)
	byExpiry := isMark(state) || own && isMark(l.other)
	l.wasInUse = l.wasInUse || changed && !byExpiry
	if own {
		l.validUntil, l.other = sent.Add(Validity), nil
	} else {
		l.validUntil, l.other = time.Time{}, state
	}
}

// isMark reports whether the state of a lock names no run.
func isMark(l *pb.Lock) bool { return Expired(l) || Withheld(l) }

// ValidUntil returns until when the run may work. It is zero if the run does not hold the lock.
func (l *Lease) ValidUntil() time.Time { return l.validUntil }

// WasInUse reports whether another holder has shown that it lives, by a renewal or a release.
func (l *Lease) WasInUse() bool { return l.wasInUse }
