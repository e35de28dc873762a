package probe

import (
	"errors"
	"time"
)

// stepTimeout is the time after which a call into a filesystem counts as hung.
const stepTimeout = 5 * time.Second

// errHung means that a call into a filesystem has not returned.
var errHung = errors.New("no answer")

// within runs fn, which may hang for ever, and waits at most d for it. A function
// that hangs keeps its goroutine.
func within[T any](d time.Duration, fn func() (T, error)) (T, error) {
	type result struct {
		v   T
		err error
	}
	ch := make(chan result, 1) // has room for a late answer, which is dropped
	go func() {
		v, err := fn()
		ch <- result{v, err}
	}()
	select {
	case r := <-ch:
		return r.v, r.err
	case <-time.After(d):
		var none T
		return none, errHung
	}
}
