package sim

import (
	"container/heap"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

const treeName = "server"

// epoch is the virtual time at which each run begins.
var epoch = time.Unix(1_700_000_000, 0)

// world has the virtual time, the scheduled events and the whole simulated cluster.
type world struct {
	opt    Options
	rng    *rand.Rand
	now    time.Time
	queue  eventQueue
	serial uint64

	nodes   []*node
	mount   *mount          // the shared mount of some nodes, or nil
	cut     map[[2]int]bool // directions of links that lose all messages
	log     []record        // the committed records
	voters  []string        // the voters in the newest configuration
	servers []string        // the voters and non-voters in the newest configuration

	oracle      oracle
	ledger      ledger
	ignore      clusterRules
	versions    map[manifest.Digest]version // of the applications
	services    map[string]serviceState
	late        map[manifest.Digest]bool           // what commands have written after they had lost their lock
	outdated    map[manifest.Path][]manifest.Entry // lost versions that later lost ones have replaced
	texts       int                                // number of contents so far, which makes each new one unique
	faultsEnded bool
	fault       error

	lenient bool // the checks pass every tree from now on
}

func newWorld(opt Options) *world {
	return &world{
		opt: opt, rng: rand.New(rand.NewPCG(opt.Seed, 42)), now: epoch,
		cut: map[[2]int]bool{}, oracle: newOracle(), ledger: newLedger(),
		late:     map[manifest.Digest]bool{},
		versions: map[manifest.Digest]version{}, services: map[string]serviceState{}, outdated: map[manifest.Path][]manifest.Entry{},
	}
}

// event is a scheduled call.
type event struct {
	at     time.Time
	serial uint64
	do     func()
}

type eventQueue []event

func (h eventQueue) Len() int { return len(h) }
func (h eventQueue) Less(i, j int) bool {
	if !h[i].at.Equal(h[j].at) {
		return h[i].at.Before(h[j].at)
	}
	return h[i].serial < h[j].serial
}
func (h eventQueue) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *eventQueue) Push(x any)   { *h = append(*h, x.(event)) }
func (h *eventQueue) Pop() any {
	old := *h
	it := old[len(old)-1]
	old[len(old)-1] = event{}
	*h = old[:len(old)-1]
	return it
}

// after schedules do after d of virtual time.
func (w *world) after(d time.Duration, do func()) {
	w.serial++
	heap.Push(&w.queue, event{w.now.Add(d), w.serial, do})
}

// during schedules do at a random time before the faults end.
func (w *world) during(do func()) { w.after(w.some(w.opt.Chaos), do) }

// some returns a random duration of up to most.
func (w *world) some(most time.Duration) time.Duration {
	return time.Duration(w.rng.Int64N(int64(most)) + 1)
}

// mostly returns a random duration of up to most, and sometimes up to a hundred times that. So
// no code can rely on operations that are usually quick.
func (w *world) mostly(most time.Duration) time.Duration {
	if !w.faultsEnded && w.chance(0.02) {
		most *= 100
	}
	return w.some(most)
}

func (w *world) chance(p float64) bool { return w.rng.Float64() < p }

func (w *world) trace(format string, args ...any) {
	if w.opt.Trace != nil {
		w.opt.Trace(fmt.Sprintf("%8.3fs ", w.now.Sub(epoch).Seconds()) + fmt.Sprintf(format, args...))
	}
}

// fail records the first broken promise and ends the run.
func (w *world) fail(format string, args ...any) {
	if w.fault == nil {
		w.fault = fmt.Errorf("at %.3fs: "+format, append([]any{w.now.Sub(epoch).Seconds()}, args...)...)
	}
}

func (w *world) runFor(d time.Duration) {
	end := w.now.Add(d)
	for w.fault == nil && len(w.queue) > 0 && !w.queue[0].at.After(end) {
		h := heap.Pop(&w.queue).(event)
		w.now = h.at
		h.do()
	}
	w.now = end
}
