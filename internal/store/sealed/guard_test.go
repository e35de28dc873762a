package sealed

import (
	"errors"
	"io"
	"testing"

	bbolterrors "go.etcd.io/bbolt/errors"
)

func TestGuardKeepsTheCause(t *testing.T) {
	for cause, inUse := range map[error]bool{nil: false, io.EOF: false, bbolterrors.ErrTimeout: true} {
		err := Guard("f", func() error { return cause })
		if !errors.Is(err, cause) || errors.Is(err, ErrInUse) != inUse {
			t.Errorf("got %v; want the cause %v, with ErrInUse: %v", err, cause, inUse)
		}
	}
}
