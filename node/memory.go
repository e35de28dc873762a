package node

import (
	"context"
	"log/slog"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/pulse"
	"github.com/gatesync/gatesync/wait"
)

const (
	// gcPercent trades a little time for memory, because the gateway on the same machine
	// needs the memory.
	gcPercent = 50
	// garbageLeast is how much garbage may gather before a collection, however little is in
	// use. A daemon with a small tree would otherwise collect after every few writes.
	garbageLeast = 16 << 20
	// smallestHeap is the size with which Go reckons if less is in use.
	smallestHeap = 4 << 20
	// memoryEvery is how often the daemon looks for unused memory. memorySpare is how much
	// of it is worth a collection. Large transfers leave that much behind.
	memoryEvery = 20 * time.Second
	memorySpare = 24 << 20
	// budgetEvery is how often the budget is compared with what is in use.
	budgetEvery = time.Second
)

// memoryKeeper keeps the daemon within its budget of memory. One goroutine runs; any may
// ask for trouble.
type memoryKeeper struct {
	budget  memoryBudget
	logger  *slog.Logger
	trouble atomic.Pointer[string] // why the budget is too small; nil: it is not
	most    int64                  // that was in use since the budget became too small
}

func newMemoryKeeper(logger *slog.Logger) *memoryKeeper {
	return &memoryKeeper{budget: findMemoryBudget(os.DirFS("/"), dataLimit), logger: logger}
}

// Trouble says why the budget is too small, "" if it is not.
func (k *memoryKeeper) Trouble() string {
	if why := k.trouble.Load(); why != nil {
		return *why
	}
	return ""
}

// run sets the limits of Go's runtime until ctx ends. Near the budget it collects garbage
// more often instead of growing. It also returns what bulk work left behind to the system:
// Go does so only with the next collections, which an idle daemon does not need for long.
func (k *memoryKeeper) run(ctx context.Context) error {
	defer debug.SetGCPercent(debug.SetGCPercent(gcPercent))
	if was := debug.SetMemoryLimit(-1); k.budget.budget > 0 && was == math.MaxInt64 { // no GOMEMLIMIT
		defer debug.SetMemoryLimit(debug.SetMemoryLimit(k.budget.budget))
	}
	samples := []metrics.Sample{
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"},
	}
	tick := time.NewTicker(budgetEvery)
	defer tick.Stop()
	looked, percent, collected := time.Now(), gcPercent, nextCollection()
	for {
		pulse.Idle(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		case <-collected:
			collected = nextCollection()
		}
		pulse.Busy(ctx, pulse.Short)
		metrics.Read(samples)
		free, held, live := samples[0].Value.Uint64(), samples[1].Value.Uint64(), samples[2].Value.Uint64()
		if now := percentFor(live); now != percent {
			percent = now
			debug.SetGCPercent(percent)
		}
		k.compare(int64(live))
		if time.Since(looked) < memoryEvery {
			continue
		}
		looked = time.Now()
		if free+max(held, live)-live > max(memorySpare, live/16) {
			debug.FreeOSMemory()
		}
	}
}

// percentFor returns by how many percent the memory in use may grow until the next collection.
func percentFor(live uint64) int {
	return max(gcPercent, int(100*garbageLeast/max(live, smallestHeap)))
}

// nextCollection returns a signal that is sent after the next collection of garbage.
func nextCollection() wait.Signal {
	collected := wait.NewSignal()
	runtime.AddCleanup(new(*byte), wait.Signal.Send, collected) // with a pointer, it shares its memory with nothing
	return collected
}

// compare notes whether the budget is too small for what is in use.
func (k *memoryKeeper) compare(live int64) {
	if k.budget.trouble(live) == "" {
		if live < k.budget.budget/2 { // else it would be told again and again
			k.trouble.Store(nil)
			k.most = 0
		}
		return
	}
	k.most = max(k.most, live)
	why := k.budget.trouble(k.most)
	if told := k.trouble.Swap(&why); told == nil || *told != why { // more is needed than was said
		k.logger.Warn("memory is short: " + why)
	}
}
