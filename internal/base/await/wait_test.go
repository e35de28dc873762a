package await

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestForEndsWithTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		if err := For(t.Context(), time.Minute); err != nil || time.Since(begun) != time.Minute {
			t.Errorf("a minute took %v: %v", time.Since(begun), err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		begun = time.Now()
		if err := For(ctx, time.Hour); !errors.Is(err, context.DeadlineExceeded) || time.Since(begun) != time.Second {
			t.Errorf("the context ended after a second, For after %v: %v", time.Since(begun), err)
		}
	})
}

func TestSignalIsKeptOnce(t *testing.T) {
	s := NewSignal()
	s.Send()
	s.Send()
	<-s
	select {
	case <-s:
		t.Error("two signals before the receiver came have to be one")
	default:
	}
}

func TestBroadcastWakesAllWhoWait(t *testing.T) {
	var b Broadcast
	b.Send() // nobody waits
	first, second := b.Next(), b.Next()
	select {
	case <-first:
		t.Fatal("a broadcast from before the call woke a receiver")
	default:
	}
	b.Send()
	<-first
	<-second
	select {
	case <-b.Next():
		t.Error("a new receiver was woken by an old broadcast")
	default:
	}
}
