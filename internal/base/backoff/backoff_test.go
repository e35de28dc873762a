package backoff

import (
	"math"
	"slices"
	"testing"
	"time"
)

func TestDelaysDoubleUpToTheLimit(t *testing.T) {
	b := Backoff{First: time.Second, Max: 5 * time.Second}
	got := []time.Duration{b.Next(), b.Next(), b.Next(), b.Next(), b.Next()}
	b.Reset()
	got = append(got, b.Next())
	if s := time.Second; !slices.Equal(got, []time.Duration{s, 2 * s, 4 * s, 5 * s, 5 * s, s}) {
		t.Error(got)
	}
	if d := Delay(time.Hour, math.MaxInt64, math.MaxInt); d != math.MaxInt64 {
		t.Errorf("after very many failures: %s", d)
	}
}
