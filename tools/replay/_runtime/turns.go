package runtime

import _ "unsafe" // for go:linkname

// One goroutine of the bubble has the turn. It keeps it through preemption, collections and system calls,
// until it waits for another goroutine, yields or ends. Then the seed chooses the next one.
//
// The program has one processor, so this state needs no lock.
var replay struct {
	on         bool
	trace      bool // print each turn, each choice and each system call
	seed       uint64
	yieldEvery uint64 // the turn ends after one in so many system calls, or never if it is 0
	collecting int    // calls of GC in progress

	turn    guintptr
	ready   [1 << 16]guintptr // the goroutines that wait for the turn
	readied int

	instant int64 // the virtual time of the present turn

	turns   uint64
	digest  uint64 // of all choices so far
	foreign uint64 // goroutines that were woken from outside the bubble
}

// replayStart gives the turn to the calling goroutine, which then starts the bubble.
// device is the file system whose inodes get repeatable numbers.
//
//go:linkname replayStart
func replayStart(seed, yieldEvery, device uint64, trace bool) {
	if replay.turns != 0 {
		throw("replay: a process can replay only one run")
	}
	replay.seed = replayMix(seed)
	replay.yieldEvery = yieldEvery
	replay.trace = trace
	replayOpenFiles(device)

	replay.turn.set(getg())
	replay.on = true
}

// replayStop returns how many turns there were, their digest, and how many goroutines were woken from outside.
//
//go:linkname replayStop
func replayStop() (turns, digest, foreign uint64) {
	replay.on = false
	return replay.turns, replay.digest, replay.foreign
}

//go:nosplit
func replayHasTurn() bool { return replay.on && getg() == replay.turn.ptr() }

// replayKeeps reports whether it has taken a runnable goroutine away from Go's scheduler, until that gets the turn.
func replayKeeps(gp *g) bool {
	if !replay.on || gp.bubble == nil || gp == replay.turn.ptr() {
		return false
	}
	if replay.turn == 0 {
		replayCountForeign(gp)
		replay.turn.set(gp)
		return false
	}

	if waker := getg().m.curg; waker != nil && waker != replay.turn.ptr() {
		replayCountForeign(gp)
	}
	replayEnqueue(gp)
	return true
}

// replayCountForeign notes a goroutine that was woken from outside. It names the waker, because that is hard to find later.
func replayCountForeign(woken *g) {
	replay.foreign++

	waker := "the runtime"
	if current := getg().m.curg; current != nil {
		waker = funcname(findfunc(current.startpc))
	}
	println("replay:", waker, "has woken", funcname(findfunc(woken.startpc)), "from", woken.waitreason.String())
}

func replayEnqueue(gp *g) {
	if replay.readied == len(replay.ready) {
		throw("replay: too many runnable goroutines")
	}
	replay.ready[replay.readied].set(gp)
	replay.readied++
}

// replayEndsTurn reports whether a goroutine has ended or waits for another one.
// A wait for the collector or the kernel does not count, because its length is a matter of chance.
func replayEndsTurn(gp *g) bool {
	status := readgstatus(gp) &^ _Gscan
	if status == _Gdead {
		return true
	}
	if status != _Gwaiting || gp.bubble == nil {
		return false
	}

	switch why := gp.waitreason; why {
	case waitReasonChanReceive, waitReasonChanSend, waitReasonSelect:
		return true
	default:
		return why.isIdleInSynctest() || why.isSyncWait()
	}
}

// replayPass passes the turn on, if its goroutine is done with it.
func replayPass() {
	if !replay.on {
		return
	}
	if holder := replay.turn.ptr(); holder != nil && !replayEndsTurn(holder) {
		return
	}
	replay.turn = 0
	if replay.readied == 0 {
		return
	}

	if now := replay.ready[0].ptr().bubble.now; now != replay.instant {
		replay.instant = now
		replayReseed()
	}
	replayBeginTurn()
	chosen := replayChoose(uint64(replay.readied))
	next := replay.ready[chosen].ptr()

	replay.turns++
	replay.digest = replayMix(replay.digest + replayStreams.perTurn + replayStreams.numbers + uint64(replay.readied))
	if replay.trace {
		println("turn", replay.instant, chosen, replay.readied, hex(replayStreams.numbers), funcname(findfunc(next.startpc)))
	}

	replay.readied--
	replay.ready[chosen] = replay.ready[replay.readied]
	replay.turn.set(next)
	runqput(getg().m.p.ptr(), next, false)
}

// replayYield ends the turn of a goroutine that calls Gosched, and then does not return.
// GC yields as often as the collector needs, so the turn stays during it.
func replayYield(gp *g) {
	holdsTurn := replay.on && gp == replay.turn.ptr()
	if !holdsTurn || gp.bubble == nil || replay.collecting > 0 {
		return
	}

	casgstatus(gp, _Grunning, _Grunnable)
	dropg()
	replayEnqueue(gp)
	replay.turn = 0
	schedule()
}

// replayFollow lets the turn follow a switch between coroutines.
func replayFollow(next *g) {
	if replay.on && next.bubble != nil {
		replay.turn.set(next)
	}
}

// replayMutexClock keeps real time from deciding when a mutex starves.
func replayMutexClock() int64 {
	if bubble := getg().bubble; bubble != nil {
		return bubble.now
	}
	return nanotime()
}
