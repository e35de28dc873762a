package api

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
)

// fixedQuorum is a log whose quorum the test switches on and off.
type fixedQuorum struct{ atomic.Bool }

func (q *fixedQuorum) Quorum() bool { return q.Load() }

func noSlack() time.Duration { return 0 }

func TestResyncWaitsLongerForAnElectionOverASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const slack = 25 * time.Second
		begun := time.Now()
		err := untilNoQuorum(t.Context(), &fixedQuorum{}, func() time.Duration { return slack })

		if took := time.Since(begun); !errors.Is(err, cluster.ErrNoQuorum) || took < QuorumWithin+slack {
			t.Errorf("ended after %s with %v", took, err)
		}
	})
}

// A resync survives an election. It ends once the quorum has been missing for QuorumWithin.
func TestResyncDoesNotWaitForEverWithoutAQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var q fixedQuorum
		ended := make(chan error, 1)
		go func() { ended <- untilNoQuorum(ctx, &q, noSlack) }()
		time.Sleep(QuorumWithin - time.Second)
		q.Store(true)
		time.Sleep(time.Hour)
		q.Store(false)
		select {
		case err := <-ended:
			t.Fatalf("ended with a quorum: %v", err)
		default:
		}
		lost := time.Now()
		if err := <-ended; !errors.Is(err, cluster.ErrNoQuorum) {
			t.Errorf("ended with %v", err)
		}
		if took := time.Since(lost); took > QuorumWithin+time.Second {
			t.Errorf("took %s", took)
		}

		go func() { ended <- untilNoQuorum(ctx, &q, noSlack) }()
		time.Sleep(time.Second)
		cancel() // the work is done
		if err := <-ended; err != nil {
			t.Errorf("the work was done, and it said %v", err)
		}
	})
}

// fixedRevision is a log at revision 7.
type fixedRevision struct{ localLog }

func (fixedRevision) Revision() manifest.Revision { return 7 }

func TestAWitnessHasAppliedWhatItsLogHas(t *testing.T) {
	sum, err := Resync{Log: fixedRevision{}}.summary(t.Context())
	if err != nil || sum.GetRevision() != 7 || sum.GetApplied() != 7 {
		t.Errorf("it says %v, %v", sum, err)
	}
}
