package sim

import (
	"flag"
	"fmt"
	"testing"
)

var (
	seedFlag  = flag.Uint64("seed", 0, "run only this seed; -v prints each event")
	seedsFlag = flag.Uint64("seeds", 250, "number of seeds to run")
	fromFlag  = flag.Uint64("from", 1, "first seed")
	mostFlag  = flag.Int("most", 1, "stop after this number of failed seeds")
)

// TestPromise_Converge_SimulatedMount simulates clusters in which several nodes share a mount.
// Their stewards sometimes stop, and continue later in the middle of a step.
func TestPromise_Converge_SimulatedMount(t *testing.T) {
	simulate(t, "SimulatedMount", MountedOptions)
}

// TestPromise_Gateway_SimulatedRollouts simulates clusters that release each change step by step.
// No node ever places a change that was not released to it, a bad change stays in the step in which
// it failed, and a change that has passed is not taken back because of a later one.
func TestPromise_Gateway_SimulatedRollouts(t *testing.T) {
	simulate(t, "SimulatedRollouts", RolloutOptions)
}

// TestPromise_Gateway_SimulatedChecks simulates clusters whose nodes have a check. No edit stays
// refused on a node whose tree passes it.
func TestPromise_Gateway_SimulatedChecks(t *testing.T) {
	simulate(t, "SimulatedChecks", CheckOptions)
}

// TestPromise_Truth_SimulatedHooks simulates gateways with slow and failing hooks. A record never
// claims more than its gateway has loaded, and in the end each gateway has loaded its tree.
func TestPromise_Truth_SimulatedHooks(t *testing.T) { simulate(t, "SimulatedHooks", HookOptions) }

// TestPromise_Converge_Simulated simulates many clusters on virtual time. It also checks the
// promises Order, NoLoss, NoTornFile, NoSurpriseDelete and NoEcho.
func TestPromise_Converge_Simulated(t *testing.T) { simulate(t, "Simulated$", DefaultOptions) }

func simulate(t *testing.T, name string, options func(seed uint64) Options) {
	if *seedFlag != 0 {
		opt := options(*seedFlag)
		if testing.Verbose() {
			opt.Trace = func(s string) { fmt.Println(s) }
		}
		if err := Run(opt); err != nil {
			t.Fatalf("%v\nreplay it with: %s", err, replay(name, *seedFlag))
		}
		return
	}
	failed := 0
	for seed := *fromFlag; seed < *fromFlag+*seedsFlag && failed < *mostFlag; seed++ {
		if err := runGuarded(options(seed)); err != nil {
			failed++
			t.Errorf("seed %d: %v\nreplay it with: %s", seed, err, replay(name, seed))
		}
	}
}

// runGuarded makes an error of a panic, so that its seed is named and the other seeds still run.
func runGuarded(opt Options) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v", r)
		}
	}()
	return Run(opt)
}

func replay(name string, seed uint64) string {
	return fmt.Sprintf("go test ./integration/sim -run '%s' -seed %d -v", name, seed)
}
