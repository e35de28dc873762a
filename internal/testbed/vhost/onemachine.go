package vhost

import (
	"context"
	"testing"

	"github.com/gatesync/gatesync/internal/platform"
)

// Parallel runs a test on one machine with virtual time, beside other parallel tests.
// The test's Context carries the Host. A helper that takes its Host from there works on the real machine too.
func Parallel(t *testing.T, test func(testing.TB)) {
	t.Helper()
	t.Parallel()
	Run(t, func(t *testing.T, w *World) {
		test(machineTest{T: t, world: w, host: w.NewMachine("machine").NewTask().Host()})
	})
}

// machineTest is a test whose context and directories belong to a virtual machine.
type machineTest struct {
	*testing.T
	world *World
	host  platform.Host
}

func (t machineTest) Context() context.Context { return platform.With(t.T.Context(), t.host) }

func (t machineTest) TempDir() string { return t.world.TempDir() }
