package runtime

import (
	"internal/runtime/syscall/linux"
	"unsafe"
)

// The system calls of linux/amd64 that a replay tells apart.
const (
	replayRead       = 0
	replayClose      = 3
	replayStat       = 4
	replayFstat      = 5
	replayLstat      = 6
	replayLseek      = 8
	replayMmap       = 9
	replayMunmap     = 11
	replayIoctl      = 16
	replayPread      = 17
	replayMadvise    = 28
	replayFcntl      = 72
	replayFlock      = 73
	replayFsync      = 74
	replayFdatasync  = 75
	replayStatfs     = 137
	replayFstatfs    = 138
	replayGetxattr   = 191
	replayFlistxattr = 196
	replayGetdents   = 217
	replayOpenat     = 257
	replayFstatat    = 262
	replayReadlinkat = 267
	replayFaccessat  = 269
	replayUtimensat  = 280
	replayMemfd      = 319
	replayCopyRange  = 326
	replayStatx      = 332
	replayFaccessat2 = 439
)

// The flags with which openat can change a file.
const (
	replayCreate   = 0x40
	replayTruncate = 0x200
	replayTmpfile  = 0x400000
)

// replayStatAnswer is the kernel's struct stat.
type replayStatAnswer struct {
	device, inode       uint64
	_                   [7]uint64
	atime, mtime, ctime timespec
	_                   [3]uint64
}

// replayStatxAnswer is the beginning of struct statx. The upper half of each tv_nsec is reserved, and 0.
type replayStatxAnswer struct {
	_                          [4]uint64
	inode                      uint64
	_                          [3]uint64
	atime, btime, ctime, mtime timespec
	_                          uint64
	major, minor               uint32
}

// replayStatfsAnswer is the beginning of struct statfs.
type replayStatfsAnswer struct {
	_                       [2]uint64
	blocks, free, available uint64
	inodes, freeInodes      uint64
}

// replayKeepsTimes reports whether a call leaves the times of all files as they are.
//
//go:nosplit
func replayKeepsTimes(trap, flags uintptr) bool {
	switch trap {
	case replayOpenat:
		return flags&(replayCreate|replayTruncate|replayTmpfile) == 0
	case replayRead, replayPread, replayLseek, replayClose, replayGetdents, replayReadlinkat,
		replayStat, replayFstat, replayLstat, replayFstatat, replayStatx, replayStatfs, replayFstatfs,
		replayMmap, replayMunmap, replayMadvise, replayIoctl, replayFcntl, replayFlock,
		replayFsync, replayFdatasync, replayFaccessat, replayFaccessat2:
		return true
	default:
		readsAttributes := trap >= replayGetxattr && trap <= replayFlistxattr
		return readsAttributes
	}
}

// replayBeforeCall and replayAfterCall surround each system call of package syscall.
// The arguments of a call may point into the stack, which therefore must not grow.
//
//go:linkname replayBeforeCall syscall.replayBefore
//go:nosplit
func replayBeforeCall(trap, a3 uintptr) {
	if replayHasTurn() && getg().bubble != nil && !replayKeepsTimes(trap, a3) {
		systemstack(replayMark)
	}
}

//go:linkname replayAfterCall syscall.replayAfter
//go:nosplit
func replayAfterCall(trap, a2, a3, a5, errno uintptr) {
	if !replayHasTurn() || getg().bubble == nil {
		return
	}

	// The number of reads depends on the real machine's files, and a signal may divide a copy or repeat a call.
	repeatable := trap != replayRead && trap != replayCopyRange && errno != _EINTR
	if repeatable && replay.trace {
		systemstack(func() { println("call", trap, errno) })
	}
	if errno == 0 {
		systemstack(func() { replayRewrite(trap, a2, a3, a5) })
	}
	if repeatable && replay.yieldEvery != 0 && replayChoose(replay.yieldEvery) == 0 {
		mcall(gosched_m)
	}
}

// replayFinishCall returns the result of a call as if no signal had come. The kernel ends the list of a directory early
// for any signal, such as the one with which Go preempts a goroutine. The caller would then make one call more.
//
//go:linkname replayFinishCall syscall.replayFinish
//go:nosplit
func replayFinishCall(trap, dir, buffer, size, filled, errno uintptr) uintptr {
	if trap != replayGetdents || errno != 0 || filled == 0 || !replayHasTurn() {
		return filled
	}

	for {
		more, _, errno := linux.Syscall6(replayGetdents, dir, buffer+filled, size-filled, 0, 0, 0)
		if errno != 0 || more == 0 { // the buffer is full, or the list has ended
			return filled
		}
		filled += more
	}
}

// replayRewrite replaces the file times, inode numbers and free space in the answer of a call.
func replayRewrite(trap, a2, a3, a5 uintptr) {
	switch trap {
	case replayStat, replayFstat, replayLstat:
		(*replayStatAnswer)(unsafe.Pointer(a2)).rewrite()
	case replayFstatat:
		(*replayStatAnswer)(unsafe.Pointer(a3)).rewrite()
	case replayStatx:
		(*replayStatxAnswer)(unsafe.Pointer(a5)).rewrite()
	case replayStatfs, replayFstatfs:
		(*replayStatfsAnswer)(unsafe.Pointer(a2)).rewrite()
	}
}

func (a *replayStatAnswer) rewrite() {
	a.inode = replayInode(a.device, a.inode)
	replayTime(&a.mtime)
	replayTime(&a.ctime)
	a.atime = a.mtime
}

func (a *replayStatxAnswer) rewrite() {
	// This is how struct stat encodes a device.
	lowMinor := uint64(a.minor & 0xff)
	highMinor := uint64(a.minor &^ 0xff)
	device := highMinor<<12 | uint64(a.major)<<8 | lowMinor

	a.inode = replayInode(device, a.inode)
	replayTime(&a.btime)
	replayTime(&a.mtime)
	replayTime(&a.ctime)
	a.atime = a.mtime
}

// rewrite makes each disk half full.
func (a *replayStatfsAnswer) rewrite() {
	const size = 1 << 23
	a.blocks = size
	a.free = size / 2
	a.available = size / 2
	a.inodes = size
	a.freeInodes = size / 2
}
