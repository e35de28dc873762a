package raftstore

import (
	"testing"
	"testing/synctest"
	"time"
)

// onVirtualTime runs a test of timers with a cluster whose network is in memory. The clock advances only
// while all goroutines wait for each other, so a busy processor or a slow flush causes no election.
// The clock also stands still while a goroutine waits for a mutex or writes without a pause.
func onVirtualTime(t *testing.T, test func(*testing.T, *testCluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		// Some goroutines of Raft end only after a timeout, and the clock stops when the test has ended.
		t.Cleanup(func() { time.Sleep(time.Minute) })
		c := newTestCluster(t)
		c.net.inMemory = true
		test(t, c)
	})
}
