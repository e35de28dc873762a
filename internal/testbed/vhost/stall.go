package vhost

import (
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"time"
)

// stallTimeout is the real time after which a clock that stands still is a failure.
// Time in which the process has waited for a processor does not count.
const stallTimeout = time.Minute

// watchClock ends the process if the virtual clock stands still, because the test could neither go on nor fail.
//
// The watcher runs outside the bubble, so it must take no lock that the bubble can want: the release would disturb a replay.
// The packages time, os and fmt have such locks. So the caller makes the ticker, and the watcher asks the kernel directly.
func watchClock(test string, ticks *atomic.Int64) (stop func()) {
	ended := make(chan struct{})
	seconds := time.Tick(time.Second)
	go func() {
		if awaitStall(ended, seconds, ticks) {
			panic(fmt.Sprintf("%s: these goroutines stop the virtual clock; a mutex whose holder waits must be a longlock.Mutex\n\n%s",
				test, busyGoroutines()))
		}
	}()
	return func() { close(ended) }
}

// awaitStall reports whether the clock has stood still for stallTimeout before the test has ended.
// It asks the kernel only after a second without a tick, because that costs much on a busy machine.
func awaitStall(ended <-chan struct{}, seconds <-chan time.Time, ticks *atomic.Int64) bool {
	var still, waitedBefore time.Duration
	for still < stallTimeout {
		select {
		case <-ended:
			return false
		case <-seconds:
		}
		if ticks.Swap(0) > 0 {
			still = 0
			continue
		}

		waited := waitedForProcessor(ownThreads)
		starved := max(0, waited-waitedBefore)            // a thread that ends takes its share along
		still += max(time.Second-starved, time.Second/10) // an endless loop on a busy machine must end, too
		waitedBefore = waited
	}
	return true
}

func busyGoroutines() string {
	all := make([]byte, 64<<20)
	var busy []string
	for stack := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		if state, _, _ := strings.Cut(stack, "\n"); strings.Contains(state, "synctest bubble") && !strings.Contains(state, "(durable)") {
			busy = append(busy, stack)
		}
	}
	return strings.Join(busy, "\n\n")
}
