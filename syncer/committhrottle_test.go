package syncer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

func TestOnlyAFloodOfCommitsGathers(t *testing.T) {
	var f commitThrottle
	now := time.Unix(1, 0)
	for _, step := range []struct {
		what           string
		times, commits int
		after, want    time.Duration
	}{
		{"a hundred in each second", 1000, 1, 10 * time.Millisecond, 0},
		{"a burst", 1, 50, time.Second, 0},
		{"one more", 1, 1, 0, 10 * time.Millisecond},
		{"a flood", 100, 500, 100 * time.Millisecond, 100 * time.Millisecond},
		{"one after it", 1, 1, 110 * time.Millisecond, 0},
	} {
		for range step.times {
			now = now.Add(step.after)
			if got := f.pause(step.commits, now); got != step.want {
				t.Fatalf("%s: a pause of %v, want %v", step.what, got, step.want)
			}
		}
	}
}

func TestOwnCommitsDoNotWaitInAFlood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f commitThrottle
		time.AfterFunc(time.Millisecond, func() { f.answered(7) })
		for i, want := range []time.Duration{time.Millisecond, 0, 100 * time.Millisecond} {
			begun, upTo := time.Now(), manifest.Revision(5+i)
			f.gather(t.Context(), 1000, upTo)
			if got := time.Since(begun); got != want {
				t.Errorf("at revision %d it waits %v, want %v", upTo, got, want)
			}
		}
	})
}
