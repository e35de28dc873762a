package standby

import (
	"context"
	"crypto/rand"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/rollout/turn"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/lease"
)

// releaseTimeout is short, because a lock that is not released expires.
const releaseTimeout = time.Second

// turnLock takes and renews the lock in the background, because a step can take longer than a lease.
type turnLock struct {
	do   func(context.Context, *pb.Command) (*pb.Outcome, error)
	node string

	release    func() // nil while the lock is not wanted
	validUntil atomic.Pointer[time.Time]
}

func (l *turnLock) held() bool {
	until := l.validUntil.Load()
	return until != nil && time.Now().Before(*until)
}

// want begins or ends the requests.
func (l *turnLock) want(ctx context.Context, wanted bool) {
	switch {
	case wanted && l.release == nil:
		l.release = periodic.InBackground(ctx, l.keep)
	case !wanted && l.release != nil:
		l.release()
		l.release = nil
	}
}

func (l *turnLock) keep(ctx context.Context) {
	own := lease.New(turn.LockName, rand.Text(), l.node)
	send := func(ctx context.Context, action pb.PutLock_Action, timeout time.Duration) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		sent := time.Now()
		if out, err := l.do(ctx, &pb.Command{Do: &pb.Command_PutLock{PutLock: own.Request(action)}}); err == nil {
			own.Answered(out.GetLock(), sent)
		}
	}

	_ = await.Repeat(ctx, nil, func() <-chan time.Time { // it ends with ctx
		send(ctx, pb.PutLock_TAKE, lease.RequestTimeout)
		l.validUntil.Store(new(own.ValidUntil()))
		return time.After(lease.RenewInterval)
	})
	l.validUntil.Store(nil)
	send(context.WithoutCancel(ctx), pb.PutLock_RELEASE, releaseTimeout)
}
