package runtime

import (
	"internal/runtime/syscall/linux"
	"unsafe"
)

// replayFiles translates the kernel's file times and inode numbers into repeatable ones.
var replayFiles struct {
	probe  uintptr // an open file whose ctime shows the kernel's clock
	marks  [1 << 20]struct{ real, virtual int64 }
	marked int

	device uint64
	inodes [1 << 20]struct{ real, virtual uint64 } // a hash table by the real number
	seen   uint64
}

func replayOpenFiles(device uint64) {
	const closeOnExec = 1
	name := unsafe.Pointer(unsafe.StringData("replay\x00"))
	probe, _, errno := linux.Syscall6(replayMemfd, uintptr(name), closeOnExec, 0, 0, 0, 0)
	if errno != 0 {
		throw("replay: memfd_create has failed")
	}
	replayFiles.probe = probe
	replayFiles.device = device
}

// replayMark makes all later file times of the kernel greater than all earlier ones, once for each instant.
func replayMark() {
	f := &replayFiles
	if f.marked > 0 && f.marks[f.marked-1].virtual == replay.instant {
		return
	}
	if f.marked == len(f.marks) {
		throw("replay: files were written at too many instants")
	}

	// Before Linux 6.13, the clock of files advances only with a tick.
	before := replayFileClock()
	after := replayFileClock()
	for after == before {
		usleep(200)
		after = replayFileClock()
	}

	f.marks[f.marked].real = after
	f.marks[f.marked].virtual = replay.instant
	f.marked++
}

// replayProbeAnswer is no local variable, because the kernel gets its address as a number.
var replayProbeAnswer replayStatAnswer

// replayFileClock returns the time that the kernel gives to a file now.
func replayFileClock() int64 {
	_, _, touchErrno := linux.Syscall6(replayUtimensat, replayFiles.probe, 0, 0, 0, 0, 0)
	_, _, statErrno := linux.Syscall6(replayFstat, replayFiles.probe, uintptr(unsafe.Pointer(&replayProbeAnswer)), 0, 0, 0, 0)
	if touchErrno != 0 || statErrno != 0 {
		throw("replay: cannot read the clock of files")
	}
	return replayNanoseconds(&replayProbeAnswer.ctime)
}

func replayNanoseconds(t *timespec) int64 { return t.tv_sec*1e9 + t.tv_nsec }

// replayTime turns a time of the kernel into the instant of that change.
// A time that a program has set is before the first mark, because the virtual clock runs in the past. It stays.
func replayTime(t *timespec) {
	f := &replayFiles
	real := replayNanoseconds(t)

	// Find the first mark after that time.
	low, high := 0, f.marked
	for low < high {
		middle := (low + high) / 2
		if f.marks[middle].real > real {
			high = middle
		} else {
			low = middle + 1
		}
	}

	if low > 0 {
		t.setNsec(f.marks[low-1].virtual)
	}
}

// replayInode numbers the files of the machines in the order in which they are first seen.
func replayInode(device, real uint64) uint64 {
	const firstNumber = 1000
	f := &replayFiles
	if device != f.device {
		return real
	}

	for slot := replayMix(real); ; slot++ {
		entry := &f.inodes[slot%uint64(len(f.inodes))]
		if entry.virtual == 0 {
			f.seen++
			entry.real = real
			entry.virtual = firstNumber + f.seen
		}
		if f.seen == uint64(len(f.inodes)) {
			throw("replay: too many files")
		}
		if entry.real == real {
			return entry.virtual
		}
	}
}
