// Package poll lets a test wait for something that no event reports.
package poll

import (
	"testing"
	"time"
)

// limit only ends a test that hangs. No busy machine needs so long.
const limit = 2 * time.Minute

// Until calls holds every few milliseconds until it returns true. After two minutes it
// fails the test.
func Until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(limit); !holds(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not within %v: %s", limit, what)
		}
	}
}
