// Package program builds gatesync for tests that run it as a process.
package program

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Run builds the program, calls tests with its path, and returns their exit code.
func Run(tests func(path string) int) int {
	path, remove, err := build()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer remove()
	return tests(path)
}

// build returns the path of the program under test, which is $GATESYNC_BIN if that is set.
// Otherwise it builds the program of this checkout, and remove deletes it.
func build() (path string, remove func(), err error) {
	if path = os.Getenv("GATESYNC_BIN"); path != "" {
		return path, func() {}, nil
	}
	dir, err := os.MkdirTemp("", "gatesync-bin-")
	if err != nil {
		return "", nil, err
	}
	remove = func() { _ = os.RemoveAll(dir) }
	path = filepath.Join(dir, "gatesync")
	cmd := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", path,
		"github.com/gatesync/gatesync/cmd/gatesync")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		remove()
		return "", nil, fmt.Errorf("building gatesync: %w\n%s", err, out)
	}
	return path, remove, nil
}
