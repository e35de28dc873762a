package backoff

import "time"

// Delay returns first, doubled once for each earlier failure, and at most limit.
func Delay(first, limit time.Duration, failures int) time.Duration {
	d := first
	for ; failures > 0 && d > 0 && d < limit; failures-- {
		d += min(d, limit-d)
	}
	return min(d, limit)
}

// Backoff counts the failures of one retry loop. One goroutine at a time may use it.
type Backoff struct {
	First, Max time.Duration

	failures int
}

// Next records a failure, and returns the delay before the next attempt.
func (b *Backoff) Next() time.Duration {
	b.failures++
	return Delay(b.First, b.Max, b.failures-1)
}

// Reset records a success.
func (b *Backoff) Reset() { b.failures = 0 }
