package node

import (
	"context"
	"log/slog"
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pulse"
)

const (
	// gcPercent trades a little time for memory, because the gateway on the same machine
	// needs the memory.
	gcPercent = 50
	// briefPercent replaces it in a command without a daemon.
	briefPercent = 600
	// maxGarbage is how much garbage may accumulate in a large heap. minPercent limits how often
	// that makes the daemon collect.
	maxGarbage = 128 << 20
	minPercent = 25
	// minGarbage is how much garbage may accumulate before a collection, however small the
	// heap is. A daemon with a small tree would otherwise collect after every few writes.
	minGarbage = 16 << 20
	// Up to ampleGarbage, a heap may grow by amplePercent. A first sync would otherwise spend a tenth of its time on collections.
	ampleGarbage = 56 << 20
	amplePercent = 200
	// minHeap is the size with which Go reckons if less is in use.
	minHeap = 4 << 20
	// releaseInterval is how often the daemon looks for unused memory. minReleaseBytes is how much
	// of it is worth a collection. Large transfers leave that much behind.
	releaseInterval = 20 * time.Second
	minReleaseBytes = 24 << 20
	// budgetInterval is how often the budget is compared with what is in use.
	budgetInterval = time.Second
)

// memoryLimiter keeps the daemon within its memory budget. One goroutine calls run, and any
// goroutine may call Trouble.
type memoryLimiter struct {
	budget  memoryBudget
	logger  *slog.Logger
	brief   bool                   // the node runs for one command, whose time matters more than its garbage
	trouble atomic.Pointer[string] // why the budget is too small; nil: it is not
	most    int64                  // that was in use since the budget became too small
}

// Trouble explains why the budget is too small. It returns "" if the budget is sufficient.
func (k *memoryLimiter) Trouble() string {
	if why := k.trouble.Load(); why != nil {
		return *why
	}
	return ""
}

// run sets the limits of Go's runtime until ctx ends. Near the budget it collects garbage
// more often instead of growing. It also returns unused memory to the system after bulk work,
// because Go does so only with later collections, which are rare in an idle daemon.
func (k *memoryLimiter) run(ctx context.Context) error {
	percent := k.percentFor(0)
	defer debug.SetGCPercent(debug.SetGCPercent(percent))
	if was := debug.SetMemoryLimit(-1); k.budget.budget > 0 && was == math.MaxInt64 { // no GOMEMLIMIT
		defer debug.SetMemoryLimit(debug.SetMemoryLimit(k.budget.budget))
	}
	samples := []metrics.Sample{
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"},
	}
	looked, collected := time.Now(), nextCollection()
	for {
		pulse.Idle(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-periodic.Next(budgetInterval):
		case <-collected:
			collected = nextCollection()
		}
		pulse.Busy(ctx, pulse.Short)
		metrics.Read(samples)
		free, held, live := samples[0].Value.Uint64(), samples[1].Value.Uint64(), samples[2].Value.Uint64()
		if now := k.percentFor(live); now != percent {
			percent = now
			debug.SetGCPercent(percent)
		}
		k.compare(int64(live))
		if time.Since(looked) < releaseInterval {
			continue
		}
		looked = time.Now()
		if free+max(held, live)-live > max(minReleaseBytes, live/16) {
			debug.FreeOSMemory()
		}
	}
}

// percentFor returns by how many percent the memory in use may grow until the next collection.
func (k *memoryLimiter) percentFor(live uint64) int {
	live = max(live, minHeap)
	ample := min(amplePercent, int(100*ampleGarbage/live))
	usual := max(gcPercent, ample, int(100*minGarbage/live))
	if k.brief {
		usual = briefPercent
	}
	return max(minPercent, min(usual, int(100*maxGarbage/live)))
}

// nextCollection returns a signal that is sent after the next collection of garbage.
func nextCollection() await.Signal {
	collected := await.NewSignal()
	runtime.AddCleanup(new(*byte), await.Signal.Send, collected) // with a pointer, it shares its memory with nothing
	return collected
}

// compare records whether the budget is too small for the live heap.
func (k *memoryLimiter) compare(live int64) {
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
