//go:build !replay

package vhost

// CanReplay is true in a test program that tools/replay has built.
const CanReplay = false

func replayStart(_, _, _ uint64, _ bool) {
	panic(ReplayVariable + " is set, but tools/replay has not built this program")
}

func replayStop() (turns, digest, foreign uint64) { return 0, 0, 0 }
