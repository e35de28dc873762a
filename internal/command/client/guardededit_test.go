package client

import (
	"context"
	"errors"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestGuardedEditChecksEachPlan(t *testing.T) {
	var changes []manifest.Committed
	tooMany := errors.New("too many changes")
	e := Edit{plan: func(context.Context) ([]manifest.Committed, error) {
		changes = append(changes, manifest.Committed{Path: "a"})
		return changes, nil
	}}.Guarded(func(planned []manifest.Committed) error {
		if len(planned) > 1 {
			return tooMany
		}
		return nil
	})
	for _, want := range []error{nil, tooMany} {
		if _, err := e.plan(t.Context()); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
}
