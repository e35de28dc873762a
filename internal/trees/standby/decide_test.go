package standby

import (
	"testing"
	"time"
)

// machine drives a State once a second, and carries out its actions.
type machine struct {
	State
	policy Policy
	in     Input
	fails  bool // actions have no effect
}

func newMachine(back time.Duration) *machine {
	return &machine{policy: Policy{After: 15 * time.Second, Return: back}, in: Input{Now: time.Unix(1000, 0), Complete: true}}
}

// run returns the second of the first action within a span, or -1.
func (m *machine) run(health Health, seconds int) int {
	for i := range seconds {
		var action Action
		m.in.Now, m.in.Health = m.in.Now.Add(time.Second), health
		if m.State, action = m.Next(m.policy, m.in); action != Stay {
			if !m.fails {
				m.in.Active = action == Switch
			}
			return i
		}
	}
	return -1
}

func (m *machine) expect(t *testing.T, health Health, seconds, want int) {
	t.Helper()
	if got := m.run(health, seconds); got != want {
		t.Fatalf("%s: action in second %d, want %d", health, got, want)
	}
}

func TestEveryLastingFailureSwitches(t *testing.T) {
	for _, health := range []Health{Unreachable, Unmounted, Empty, Replaced} {
		m := newMachine(0)
		m.expect(t, health, 60, 15) // from the daemon's start
		m.expect(t, Healthy, 10_000, -1)
	}
}

func TestShortInterruptionsSwitchNothing(t *testing.T) {
	m := newMachine(0)
	m.expect(t, Unknown, 100, -1)
	for range 10 {
		m.expect(t, Unreachable, 15, -1)
		m.expect(t, Healthy, 1, -1)
	}
	m.expect(t, Unreachable, 10, -1)
	m.expect(t, Empty, 10, 5) // it has come back without files
}

func TestSuspendedDaemonHasNotWatchedTheMount(t *testing.T) {
	m := newMachine(0)
	m.expect(t, Unreachable, 1, -1)
	m.in.Now = m.in.Now.Add(time.Hour)
	m.expect(t, Unreachable, 60, 12)
}

func TestIncompleteCopyIsNeverSwitchedTo(t *testing.T) {
	m := newMachine(0)
	m.in.Complete = false
	m.expect(t, Unreachable, 1000, -1)
}

func TestFailedSwitchIsRepeated(t *testing.T) {
	m := newMachine(0)
	m.fails = true
	m.expect(t, Unreachable, 60, 15)
	m.expect(t, Unreachable, 60, 2)
	m.expect(t, Healthy, 60, -1)
}

func TestReturnWaitsLongerAfterEachRelapse(t *testing.T) {
	m := newMachine(time.Minute)
	for _, wait := range []int{60, 120, 240} {
		m.expect(t, Unreachable, 60, 15)
		m.expect(t, Unmounted, 1000, -1)
		m.expect(t, Healthy, wait, -1)
		m.expect(t, Unreachable, 1, -1)
		m.expect(t, Healthy, 1000, wait)
	}
	m.expect(t, Healthy, 3700, -1)
	m.expect(t, Unreachable, 60, 15)
	m.expect(t, Empty, 1000, 60)
}

func TestOnlyAMountThatDoesNotAnswerLeavesTheGatewayItsAPIs(t *testing.T) {
	hides := map[Health]bool{Unknown: false, Healthy: false, Unreachable: false, Unmounted: true, Empty: true, Replaced: true}
	for health, want := range hides {
		if got := health.HidesFiles(); got != want {
			t.Errorf("%v: got %v, want %v", health, got, want)
		}
	}
}
