package api

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// steppingLog has a rollout that reaches another node after each step, and ends after three.
type steppingLog struct {
	memberLog
	begun time.Time
	step  time.Duration
}

func (steppingLog) Trees() []machine.TreeInfo { return []machine.TreeInfo{{Name: "server"}} }

func (steppingLog) Since(string, manifest.Revision) ([]manifest.Commit, bool) { return nil, true }

func (l steppingLog) Watch() (<-chan struct{}, func()) {
	ended, stop := context.WithDeadline(context.Background(), l.begun.Add(3*l.step))
	return ended.Done(), stop
}

func (l steppingLog) View(string) (v manifest.View, ok bool) {
	if steps := time.Since(l.begun) / l.step; steps < 3 {
		v.Rollout = &manifest.Rollout{Nodes: make([]manifest.ReleasedNode, steps), Rules: manifest.RolloutRules{HealthFor: time.Minute}}
	}
	return v, true
}

func TestTheTimeoutOfARolloutCountsForEachStep(t *testing.T) {
	for step, complete := range map[time.Duration]bool{69 * time.Second: true, 72 * time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			s := &localService{cfg: LocalConfig{Self: "n-1", Peers: peersOf(t), Log: steppingLog{begun: time.Now(), step: step}}}
			res, err := s.Wait(t.Context(), &pb.WaitRequest{Revision: 7, Tree: "server", TimeoutNs: int64(10 * time.Second), RolloutOnly: true})
			isLate := strings.Contains(res.GetRollout(), "longer than the timeout of 10s")
			if err != nil || res.GetRolloutOutcome().GetComplete() != complete || isLate == complete {
				t.Errorf("steps of %s: %v, %v", step, res, err)
			}
		})
	}
}
