// Package leaks finds goroutines that the tests of a package have left running. It
// uses goleak, but waits longer, because on a busy machine the kernel may need
// seconds to close a file watch. Packages that watch or wait call Run from their
// TestMain.
package leaks

import (
	"fmt"
	"os"
	"testing"

	"go.uber.org/goleak"
)

// attempts is how often find searches. Each attempt takes about half a second
// while a goroutine is left.
const attempts = 100

// Run runs the tests and returns the exit code for the process. The code is not 0
// if a test failed or left a goroutine running.
func Run(m *testing.M) (code int) {
	if code = m.Run(); code != 0 {
		return code
	}
	if err := find(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func find() (left error) {
	for range attempts {
		if left = goleak.Find(); left == nil {
			break
		}
	}
	return left
}
