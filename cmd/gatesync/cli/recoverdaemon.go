package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/node/local"
	"github.com/gatesync/gatesync/node/offline"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

const (
	// daemonRecoveryTimeout bounds the wait for a daemon that recovers its node.
	daemonRecoveryTimeout  = 5 * time.Minute
	daemonRecoveryInterval = 100 * time.Millisecond
)

// recovery is a recovery that this command or the daemon carries out.
type recovery struct {
	facts offline.RecoveryFacts
	do    func() (offline.Recovered, error)
	close func() error
	next  string // what the operator does afterwards
}

// openRecovery collects the facts from the data directory, or from the daemon that uses it.
func (a *app) openRecovery(ctx context.Context, cfg config.Config) (recovery, error) {
	var stopped *offline.Recovery
	openErr := a.keepDataOwner(func() (err error) {
		stopped, err = offline.OpenRecovery(ctx, cfg)
		return err
	})
	if openErr == nil {
		return a.stoppedRecovery(stopped), nil
	}
	if running := (*datadir.RunningError)(nil); !errors.As(openErr, &running) || local.Absent(ctx, cfg.DataDir) {
		return recovery{}, openErr
	}
	res, err := pb.NewRecoveryClient(daemonCalls{a}).Recover(ctx, &pb.RecoverRequest{Inspect: true})
	if err != nil {
		return recovery{}, err
	}
	r := recovery{
		close: func() error { return nil },
		next:  "the daemon keeps running, and commits the edits that have waited.",
	}
	r.do = func() (offline.Recovered, error) { return a.recoverInDaemon(ctx, r.facts, res) }
	err = json.Unmarshal(res.GetFacts(), &r.facts)
	return r, err
}

// stoppedRecovery returns the recovery of a node whose daemon does not run.
func (a *app) stoppedRecovery(stopped *offline.Recovery) recovery {
	r := recovery{facts: stopped.Facts, next: "next:\n  " + config.StartCommand(a.dataDir) + "     # start the daemon"}
	r.close = func() error { return a.keepDataOwner(stopped.Close) }
	r.do = func() (done offline.Recovered, err error) {
		err = a.keepDataOwner(func() (err error) {
			done, err = stopped.Do()
			return err
		})
		return done, err
	}
	return r
}

// recoverInDaemon has the daemon recover its node, and waits until it has opened that again.
func (a *app) recoverInDaemon(
	ctx context.Context, f offline.RecoveryFacts, before *pb.RecoverResponse,
) (done offline.Recovered, err error) {
	ctx, cancel := context.WithTimeout(ctx, daemonRecoveryTimeout)
	defer cancel()
	daemon := pb.NewRecoveryClient(daemonCalls{a})
	_, err = daemon.Recover(ctx, &pb.RecoverRequest{Inspect: true, Begin: true})
	if status.Code(err) == codes.FailedPrecondition { // otherwise the daemon may have closed its socket before the answer was sent
		return done, err
	}
	for res := before; err != nil || res.GetOpenedNs() == before.GetOpenedNs(); res, err = daemon.Recover(ctx, &pb.RecoverRequest{}) {
		if err := await.For(ctx, daemonRecoveryInterval); err != nil {
			return done, fmt.Errorf("the daemon has not finished the recovery; see its log: %w", err)
		}
	}
	file, err := datadir.Dir(a.dataDir).ReadNode()
	if err != nil {
		return done, err
	}
	now := file.CurrentIncarnation()
	if now.Number() <= f.Incarnation {
		return done, errors.New("the daemon could not recover the cluster, and runs as before: see its log")
	}
	return offline.Recovered{
		Cluster: f.Cluster, Node: f.Node, Incarnation: now.Number(), Revision: f.Revision,
		OldLog: datadir.Dir(a.dataDir).OldRaft(now),
	}, nil
}
