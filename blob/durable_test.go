package blob

import (
	"errors"
	"math"
	"os"
	"syscall"
	"testing"
)

func TestPutDurableFlushesAndMayUseTheReserve(t *testing.T) {
	s := openAt(t, t.TempDir(), Options{Reserve: math.MaxInt64 / 2})
	if _, err := s.PutBytes([]byte("pushed")); !errors.Is(err, ErrNoRoom) {
		t.Fatalf("Put below the reserve: %v", err)
	}
	var failure error
	flushes, sync := 0, s.disk.sync
	s.disk.sync = func(f *os.File) error {
		flushes++
		return errors.Join(failure, sync(f))
	}
	s.flushing.Lock() // as during the flush of a large blob
	err := s.PutDurable([][]byte{[]byte("one"), []byte("two")})
	s.flushing.Unlock()
	if err != nil || flushes != 1 {
		t.Fatalf("%d flushes: %v", flushes, err)
	}
	mustHold(t, s, []byte("two"))

	failure = syscall.EIO
	for range 2 { // the second call finds the blob in the store, but not on the disk
		if err := s.PutDurable([][]byte{[]byte("three")}); !errors.Is(err, failure) {
			t.Errorf("with a failing disk: %v", err)
		}
	}
	failure = nil
	must(t, s.PutDurable([][]byte{[]byte("three")}))
	mustHold(t, s, []byte("three"))
}
