package handover

import (
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/rollout/turn"
)

// inZones returns a release whose gateways have the zones that some letters name. Each zone has a balancer, unless they share one.
func inZones(zones string, shareBalancer bool) *Situation {
	s := release(len(zones))
	for i, zone := range zones {
		pool := string(zone)
		if shareBalancer {
			pool = "all"
		}
		s.Members[i].Zone = string(zone)
		s.Members[i].Checkers = []Checker{{Address: "10.0.0.9", Name: pool + "/" + s.Members[i].Name + " on lb", Basis: turn.Told}}
	}
	return s
}

func TestTheGatewaysOfAZoneNeverLeaveTogether(t *testing.T) {
	for _, shareBalancer := range []bool{false, true} {
		s := inZones("xxyyzzww", shareBalancer)
		if out := s.Next(idsOf(s.Members)).Out; !slices.Equal(out, []string{"a", "c"}) {
			t.Errorf("with one balancer for all (%t), %q leave", shareBalancer, out)
		}
	}
}

func TestTheOnlyGatewayOfAZone(t *testing.T) {
	own := inZones("xyy", false)
	if plan := own.Next([]string{"a"}); len(plan.Out) > 0 || !slices.Equal(plan.Admitted, []string{"a"}) {
		t.Errorf("behind its own balancer, the plan is %+v", plan)
	}
	give(own)
	if step, why := own.StepOf(own.Members[0]); step != Exposed || !strings.Contains(why, "only gateway of zone x") {
		t.Errorf("behind its own balancer it is %s, because %s", step, why)
	}

	shared := inZones("xyy", true)
	if plan := shared.Next([]string{"a"}); !slices.Equal(plan.Out, []string{"a"}) {
		t.Errorf("behind a balancer for all zones, the plan is %+v", plan)
	}
	takeOut(turn.Left)(shared)
	if c := shared.CaveatsOf(shared.Members[0]); !strings.Contains(c.Zone, "only gateway of zone x") || c.Risk != "" {
		t.Errorf("behind a balancer for all zones, the caveats are %+v", c)
	}
}

func TestAGatewayIsCalledOutOnlyIfSomebodyHasToldThat(t *testing.T) {
	for want, edit := range map[string]func(*Member){
		"is out of the balancer":               func(m *Member) { m.Checkers = []Checker{{Basis: turn.Told}, {Basis: turn.Declared}} },
		"is assumed to be out of the balancer": func(m *Member) { m.Checkers = []Checker{{Basis: turn.Estimated}, {Basis: turn.Told}} },
		"is assumed to be out":                 func(m *Member) { m.Checkers = nil },
		"may still get requests,":              func(m *Member) { m.Checkers = []Checker{{Basis: turn.Told, IsDeaf: true}} },
		"may still get":                        func(m *Member) { m.Checkers = []Checker{{Basis: turn.Told, IsAlone: true}} },
		"may still get requests":               func(m *Member) { m.Clients = []string{"10.0.0.5"} },
	} {
		s := release(2)
		takeOut(turn.Left)(s)
		edit(&s.Members[0])
		if got := Loading.Describe(s.CaveatsOf(s.Members[0])); !strings.HasPrefix(got, want) {
			t.Errorf("it %s, want %q", got, want)
		}
	}
}

func TestTheNameOfACheckerStaysText(t *testing.T) {
	if got := (Checker{Address: "10.0.0.9", Name: "a\x1b[2J\nb"}).String(); got != `10.0.0.9 ("a\x1b[2J\nb")` {
		t.Errorf("got %s", got)
	}
}
