package demo

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
)

func TestADaemonThatCannotStartEndsTheDemoAtOnce(t *testing.T) {
	onlyInitWorks := []string{"sh", "-c", `[ "$0" = init ] || { echo "$0 is broken" >&2; exit 1; }`}
	err := Run(t.Context(), Options{Files: 10, Out: io.Discard, Executable: onlyInitWorks})
	if err == nil || errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("got %v, want a failure before the timeout", err)
	}
	for _, want := range []string{"the daemon of gw1 exited during startup", "run is broken"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q is missing from: %v", want, err)
		}
	}
}
