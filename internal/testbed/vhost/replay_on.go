//go:build replay

package vhost

import _ "unsafe" // for go:linkname

// CanReplay is true in a test program that tools/replay has built. That tool adds the functions below to Go's runtime.
const CanReplay = true

//go:linkname replayStart runtime.replayStart
func replayStart(seed, yieldEvery, device uint64, trace bool)

//go:linkname replayStop runtime.replayStop
func replayStop() (turns, digest, foreign uint64)
