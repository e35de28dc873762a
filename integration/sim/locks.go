package sim

import (
	"fmt"
	"time"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/lease"
)

// lockOptions returns DefaultOptions with runs of `gatesync lock`, which outlast crashes of their daemons and cut links.
func lockOptions(seed uint64) Options {
	o := DefaultOptions(seed)
	o.lockRuns, o.Writes, o.Chaos = 6, 3, 3*time.Minute
	return o
}

// lockRun models one `gatesync lock`. The lease is the real one.
type lockRun struct {
	n         *node
	id        string
	lease     *lease.Lease
	working   *string // the id of the run whose command runs; all runs share it
	begun     time.Time
	rate      float64   // of its clock
	deafUntil time.Time // its requests are lost
	action    pb.PutLock_Action
}

func (w *world) startLockRuns() {
	if w.opt.lockRuns == 0 {
		return
	}
	for _, n := range w.nodes {
		n.expireLocks(new(lease.Watch), n.life)
	}
	working := new(string)
	for i := range w.opt.lockRuns {
		w.after(w.some(time.Minute), func() {
			n, id := w.nodes[w.rng.IntN(len(w.nodes))], fmt.Sprint("run", i)
			r := &lockRun{n: n, id: id, lease: lease.New("renew", id, n.id), working: working, begun: w.now, rate: 0.97 + 0.06*w.rng.Float64()}
			r.request()
		})
	}
}

// expireLocks models the daemon's part. Its log may be behind, and its requests may be late.
func (n *node) expireLocks(watch *lease.Watch, life int) {
	w := n.w
	if w.faultsEnded {
		return
	}
	if life != n.life {
		watch, life = new(lease.Watch), n.life
	}
	if n.alive {
		for _, req := range watch.Due(n.machine.Locks(), w.now) {
			w.after(w.mostly(lease.RequestTimeout), func() { w.putLock(req) })
		}
	}
	w.after(time.Second, func() { n.expireLocks(watch, life) })
}

func (w *world) putLock(req *pb.PutLock) *pb.Outcome {
	if w.faultsEnded || !w.quorate(w.voters) {
		return nil
	}
	return w.append(record{cmd: command(&pb.Command{Do: &pb.Command_PutLock{PutLock: req}})})
}

func (r *lockRun) clock() time.Time {
	return time.Unix(0, 0).Add(time.Duration(r.rate * float64(r.n.w.now.Sub(r.begun))))
}

// request sends one request, which may be lost, late or repeated, and plans the next.
func (r *lockRun) request() {
	w, sent := r.n.w, r.clock()
	if w.faultsEnded {
		return
	}
	req := r.lease.Request(r.action)
	if w.chance(0.03) {
		r.deafUntil = w.now.Add(w.some(2 * lease.Expiry))
	}
	var out *pb.Outcome
	if r.n.alive && w.leader(r.n) != nil && w.now.After(r.deafUntil) {
		out = w.putLock(req)
		if w.chance(0.05) {
			w.after(w.some(time.Minute), func() { w.putLock(req) })
		}
	}
	if r.action == pb.PutLock_RELEASE {
		return
	}
	w.after(w.mostly(lease.RequestTimeout), func() {
		if out != nil && !w.chance(0.1) {
			r.lease.Answered(out.GetLock(), sent)
		}
		if r.action == pb.PutLock_TAKE && r.clock().Before(r.lease.ValidUntil()) {
			r.startCommand()
		}
		w.after(lease.RenewInterval, r.request)
	})
}

// startCommand fails the simulation if another command runs.
func (r *lockRun) startCommand() {
	w := r.n.w
	w.trace("%s starts its command", r.id)
	if *r.working != "" {
		w.fail("Order: %s and %s hold one lock", r.id, *r.working)
	}
	*r.working, r.action = r.id, pb.PutLock_RENEW
	r.supervise(w.now.Add(w.some(time.Minute)))
}

func (r *lockRun) supervise(end time.Time) {
	w := r.n.w
	ended := func() { *r.working, r.action = "", pb.PutLock_RELEASE }
	switch {
	case w.now.After(end):
		ended()
	case !r.clock().Before(r.lease.ValidUntil()):
		w.after(lease.StopTime, ended)
	default:
		w.after(100*time.Millisecond, func() { r.supervise(end) })
	}
}
