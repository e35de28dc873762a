package runtime

import _ "unsafe" // for go:linkname

// The streams begin anew at each virtual instant, so that a change of the code moves as few later choices as possible.
var replayStreams struct {
	choices uint64 // of the scheduler, of select and among timers
	numbers uint64 // of math/rand
	perTurn uint64 // one number for a whole turn
	named   uint64 // how many pointers have got a name in this turn
}

func replayReseed() {
	replayStreams.choices = replayMix(replay.seed ^ uint64(replay.instant))
	replayStreams.numbers = replayMix(^replayStreams.choices)
}

func replayBeginTurn() {
	replayStreams.perTurn = replayDraw(&replayStreams.choices)
	replayStreams.named = 0
}

// replayMix lets each bit of a number affect all bits of the result.
//
//go:nosplit
func replayMix(x uint64) uint64 {
	const odd = 0xd6e8feb86659fd93
	x = (x ^ x>>32) * odd
	x = (x ^ x>>32) * odd
	return x ^ x>>32
}

//go:nosplit
func replayDraw(stream *uint64) uint64 {
	const goldenRatio = 0x9e3779b97f4a7c15
	*stream += goldenRatio
	return replayMix(*stream)
}

// replayChoose returns a number below n.
//
//go:nosplit
func replayChoose(n uint64) uint64 { return replayDraw(&replayStreams.choices) % n }

// replayAmbient is the runtime's own random number, for maps above all, and is never 0. It uses no stream up,
// because caches that the collector empties make the number of calls a matter of chance.
//
//go:nosplit
func replayAmbient() uint64 { return replayStreams.perTurn | 1<<63 }

// replayNumber feeds math/rand, and so Raft's timeouts and temporary names.
//
//go:linkname replayNumber
func replayNumber() uint64 {
	if replay.on && !replayHasTurn() {
		return replayMix(uint64(nanotime()))
	}
	return replayDraw(&replayStreams.numbers)
}

// replaySelect orders the cases of a select. It is called with 1 for the first case, and so on.
func replaySelect(n uint32) uint32 {
	if !replayHasTurn() {
		return cheaprandn(n)
	}
	if replay.trace && n == 1 {
		println("select")
	}
	return uint32(replayChoose(uint64(n)))
}

// replayTimerTie orders timers of the bubble that are due at the same instant.
func replayTimerTie() uint32 {
	if replay.trace {
		println("timer")
	}
	return uint32(replayDraw(&replayStreams.choices))
}
