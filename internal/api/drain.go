package api

import (
	"context"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Drain takes the gateway of this node out of its balancer before a planned stop. Safe for
// concurrent use.
type Drain struct {
	drained atomic.Bool
	stop    await.Signal
	marker  string // see ContinueIf
}

// NewDrain returns a Drain of a node that serves.
func NewDrain() *Drain { return &Drain{stop: await.NewSignal()} }

// ContinueIf begins with a drain if a file exists. The Ansible role creates it while it restarts a drained
// node, and `drain --undo` removes it. Call it before the node runs.
func (d *Drain) ContinueIf(marker string) {
	d.marker = marker
	_, err := os.Stat(marker)
	d.drained.Store(err == nil)
}

// Drained reports whether the gateway should get no traffic.
func (d *Drain) Drained() bool { return d.drained.Load() }

// Stop wakes the daemon when it should end.
func (d *Drain) Stop() <-chan struct{} { return d.stop }

// Drain implements pb.LocalServer.
func (s *localService) Drain(ctx context.Context, req *pb.DrainRequest) (*pb.DrainResponse, error) {
	d := s.cfg.Drain
	if req.GetUndo() {
		if err := os.RemoveAll(d.marker); err != nil {
			return nil, fmt.Errorf("end the drain: %w", err)
		}
	}

	if !req.GetUndo() && !req.GetForce() {
		if err := s.refuseLastGateway(ctx); err != nil {
			return nil, err
		}
	}

	d.drained.Store(!req.GetUndo())
	if req.GetUndo() || req.GetStay() {
		return &pb.DrainResponse{}, nil
	}
	if err := await.For(ctx, time.Duration(req.GetForNs())); err != nil {
		d.drained.Store(false)
		return nil, err
	}
	context.AfterFunc(ctx, d.stop.Send) // when the answer is on its way
	return &pb.DrainResponse{}, nil
}

// refuseLastGateway fails if the cluster has several gateways, and only that of this node has traffic.
func (s *localService) refuseLastGateway(ctx context.Context) error {
	now, err := s.cfg.Status(ctx)
	if err != nil {
		return fmt.Errorf("it is unknown whether another gateway has traffic; add --force to drain this one anyway: %w", err)
	}

	return diagnosis.RefuseDrain(now)
}
