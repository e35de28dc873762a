package tasks

import (
	"testing"
	"testing/synctest"
)

func TestCloseWaitsAndRefusesFurtherTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Group
		release, closed := make(chan struct{}), make(chan struct{}, 1)
		if !g.Enter() || !g.Go(func() { <-release }) {
			t.Fatal("an open group refused a task")
		}
		go func() { g.Close(); closed <- struct{}{} }()
		for _, end := range []func(){g.Leave, func() { close(release) }} {
			synctest.Wait()
			if len(closed) > 0 {
				t.Error("Close did not wait")
			}
			if g.Enter() || g.Go(func() {}) {
				t.Error("a closed group took a task")
			}
			end()
		}
		<-closed
	})
}
