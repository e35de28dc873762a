package operation

import (
	"context"
	"errors"
)

// Admitter is the supervisor of a tree, as a feature sees it.
type Admitter interface {
	// Admit waits until an operation may run, or returns a *RefusedError. The context that it returns
	// ends with a *CanceledError if a later request cancels the operation. end may be called repeatedly.
	Admit(ctx context.Context, k Kind) (admitted context.Context, end func(), err error)
}

// Explain returns the cancellation of an operation instead of the error that it has caused.
func Explain(admitted context.Context, err error) error {
	if canceled, ok := errors.AsType[*CanceledError](context.Cause(admitted)); ok && err != nil {
		return canceled
	}
	return err
}

// GaveWay reports whether an operation has failed only because of another one.
func GaveWay(err error) bool {
	return errors.As(err, new(*CanceledError)) || errors.As(err, new(*RefusedError))
}
