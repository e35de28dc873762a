package deployer

import (
	"time"

	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
)

// This file derives the times of the ledger from the product's timers.

const (
	// longestStep bounds the wait for the end of a start, of a CAR or of a save.
	longestStep = 10 * time.Minute
	// margin is added to a timer, because the deployer also works.
	margin = 3 * time.Second
	// listTimeOfFile is about twice what one file adds to a poll.
	listTimeOfFile = time.Millisecond
)

// listTime is how long a poll may take from its list of the files to its first line.
func (l *Ledger) listTime() time.Duration {
	return max(2*time.Second, time.Duration(len(l.Files))*listTimeOfFile)
}

// pollTime is the longest time from the end of a poll to the first line of the next.
func (l *Ledger) pollTime() time.Duration { return l.Timers.Poll + max(margin, l.listTime()) }

// idleTime is the silence after which a poll has ended.
// If the timers allow it, it is shorter than the time between two polls, so that the next poll finds an offer.
func (l *Ledger) idleTime() time.Duration {
	return max(min(l.Timers.Poll, carbon.StockTimers.Poll)*2/3, l.Timers.Pause+margin)
}

// longestWait bounds the wait for a deployer that makes no progress, and for a file that never rests.
func (l *Ledger) longestWait() time.Duration {
	return max(longestStep, 3*(l.pollTime()+l.Timers.Pause))
}

// saveTime is how long the admin service usually takes at most to write a change. A short timer does not shorten it,
// because the first write of a process still takes up to 8 seconds.
func (l *Ledger) saveTime() time.Duration { return 2 * max(l.Timers.Write, carbon.StockTimers.Write) }
