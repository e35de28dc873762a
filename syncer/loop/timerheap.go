package loop

import (
	"container/heap"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// timerHeap has the times at which paths continue. An entry may be outdated, so its
// user checks the time in the work.
type timerHeap struct{ items timerItems }

type timerItem struct {
	at   time.Time
	path manifest.Path
}

type timerItems []timerItem

func (h timerItems) Len() int           { return len(h) }
func (h timerItems) Less(i, j int) bool { return h[i].at.Before(h[j].at) }
func (h timerItems) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *timerItems) Push(x any)        { *h = append(*h, x.(timerItem)) }
func (h *timerItems) Pop() any {
	old := *h
	it := old[len(old)-1]
	*h = old[:len(old)-1]
	return it
}

func (h *timerHeap) add(at time.Time, p manifest.Path) { heap.Push(&h.items, timerItem{at, p}) }

func (h *timerHeap) next() (time.Time, bool) {
	if len(h.items) == 0 {
		return time.Time{}, false
	}
	return h.items[0].at, true
}

// due takes the next path whose time has come.
func (h *timerHeap) due(now time.Time) (manifest.Path, bool) {
	if len(h.items) == 0 || h.items[0].at.After(now) {
		return "", false
	}
	return heap.Pop(&h.items).(timerItem).path, true
}
