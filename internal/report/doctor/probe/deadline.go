package probe

import (
	"errors"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
)

// stepTimeout is the time after which a call into a filesystem counts as hung.
const stepTimeout = 5 * time.Second

// errHung means that a call into a filesystem has not returned.
var errHung = errors.New("no answer")

// within runs fn, which may hang for ever, and waits at most d for it. A function
// that hangs keeps its goroutine.
func within[T any](d time.Duration, fn func() (T, error)) (T, error) {
	var v T
	var err error
	if await.Within(d, func() { v, err = fn() }) {
		return v, err
	}
	var none T
	return none, errHung
}
