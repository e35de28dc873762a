package node

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport/linkstate"
)

//test:medium
func TestSlowLocalReadOutlastsTheNewsOfARecovery(t *testing.T) {
	vhost.Parallel(t, func(t testing.TB) {
		g := trio(t)
		for _, n := range g {
			waitFormat(t, n)
			n.cfg.Listen = n.address()
		}
		for _, n := range g {
			n.stop()
		}
		g[0].recover()
		g[0].serve()
		read := func(ctx context.Context, c pb.LocalClient) error {
			time.Sleep(20 * time.Second)
			_, err := c.Actions(ctx, &pb.ActionsRequest{})
			return err
		}
		if err := Visit(t.Context(), g[1].cfg, VisitOptions{ReadOnly: true, Cluster: ClusterUnneeded}, read); err != nil {
			t.Errorf("the read fails: %v", err)
		}
		g[0].write("a.xml", "after the recovery\n")
		g[1].serve()
		waitForFile(t, "a.xml", "after the recovery\n", g[1])
	})
}

// slowElection is a log that begins a term after each round, then has a leader, and is read some time later.
type slowElection struct {
	begun                time.Time
	round, elected, read time.Duration
}

func (e slowElection) CaughtUp() bool                   { return time.Since(e.begun) >= e.read }
func (e slowElection) Watch() (<-chan struct{}, func()) { return nil, func() {} }

func (e slowElection) Leader() (cluster.NodeID, bool) {
	if time.Since(e.begun) < e.elected {
		return "", false
	}
	return "leader", true
}

func (e slowElection) Stats() map[string]string {
	return map[string]string{"term": fmt.Sprint(int64(min(time.Since(e.begun), e.elected) / e.round))}
}

func TestTheWaitForTheLogCountsFromTheLastStepOfAnElection(t *testing.T) {
	const s, never = time.Second, time.Hour
	for name, c := range map[string]struct {
		log  slowElection
		read bool
		took time.Duration
	}{
		"a late leader":       {slowElection{round: never, elected: 11 * s, read: 19 * s}, true, 19 * s},
		"split votes":         {slowElection{round: 8 * s, elected: 40 * s, read: 48 * s}, true, 48 * s},
		"no majority":         {slowElection{round: never, elected: never, read: never}, false, 15 * s},
		"a silent leader":     {slowElection{round: never, elected: 5 * s, read: never}, false, 20 * s},
		"an endless election": {slowElection{round: 2 * s, elected: never, read: never}, false, 20 * s},
	} {
		synctest.Test(t, func(t *testing.T) {
			c.log.begun = time.Now()
			read := awaitCaughtUp(t.Context(), c.log, &linkstate.Links{})
			if took := time.Since(c.log.begun).Truncate(s); read != c.read || took != c.took {
				t.Errorf("%s: read %v after %v, want %v after %v", name, read, took, c.read, c.took)
			}
		})
	}
}
