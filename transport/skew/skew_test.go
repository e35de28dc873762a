package skew

import (
	"fmt"
	"testing"
	"time"

	"github.com/gatesync/gatesync/transport"
)

func TestOnlyAnErrorWithBothClocksTellsTheSkew(t *testing.T) {
	now := time.Now()
	behind := fmt.Errorf("dial: %w", &transport.ClockError{Here: now, There: now.Add(-time.Hour)})
	for err, want := range map[error]time.Duration{behind: -time.Hour, &transport.ClockError{Here: now}: 0, nil: 0} {
		if got, known := FromError(err); got != want || known != (want != 0) {
			t.Errorf("%v: got %s, %t, want %s", err, got, known, want)
		}
	}
}
