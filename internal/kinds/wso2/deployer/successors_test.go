package deployer

import (
	"slices"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/testbed/apim"
	"github.com/gatesync/gatesync/manifest"
)

// announced returns what a node tells the others after it has got a CAR beside the first version of the shop.
func announced(t *testing.T, file string) map[string]manifest.Path {
	t.Helper()
	other := runningWith(t, micro(), "shop_1.car")
	other.place("v2", file)
	other.step()

	successors := map[string]manifest.Path{}
	for _, s := range other.ledger.Report(other.committedAt).Successors {
		successors[s.Application] = s.Path
	}
	return successors
}

func TestAGatewayLacksARemovedCARWhoseSuccessorIsOnAnotherNode(t *testing.T) {
	s := runningWith(t, micro(), "shop_1.car")
	s.place("", "shop_1.car")
	s.pass(30 * time.Second)
	s.wantLacks()

	s.ledger.Successors = announced(t, "shop_2.car")
	s.step()
	s.wantLacks("shop_2.car")
	s.pass(10 * time.Minute)
	s.wantLacks("shop_2.car")

	s.place("v2", "shop_2.car")
	s.step()
	s.ledger.Successors = nil
	s.step()
	want := []artifact.Lack{{Path: string(pathOf("shop_2.car")), Revision: 1, Ran: true, HasNoVersion: true}}
	if !slices.Equal(s.lacks(), want) {
		t.Errorf("until the next poll it lacks %+v, want %+v", s.lacks(), want)
	}

	s.pass(20 * time.Second)
	s.wantLacks()
}

func TestASuccessorAloneIsNoLack(t *testing.T) {
	s := runningWith(t, micro(), "shop_1.car")
	s.ledger.Successors = announced(t, "shop_2.car")
	s.pass(30 * time.Second)
	s.wantLacks()
}

func TestARetiredCARIsNoLack(t *testing.T) {
	for name, successors := range map[string]map[string]manifest.Path{
		"another application is new":  announced(t, "billing_1.car"),
		"the other node is behind it": announced(t, "shop_2.car"),
	} {
		t.Run(name, func(t *testing.T) {
			s := runningWith(t, micro(), "shop_2.car")
			s.ledger.Successors = successors
			s.place("", "shop_2.car")
			s.pass(30 * time.Second)
			s.wantLacks()
		})
	}
}

func TestAGatewayWithoutTheApplicationAnnouncesOnlyACommittedSuccessor(t *testing.T) {
	s := runningWith(t, micro(), "shop_1.car")
	s.place("", "shop_1.car")
	s.pass(30 * time.Second)
	s.place(apim.Missing, "shop_2.car")
	s.pass(30 * time.Second)

	if r := s.ledger.Report(s.committedAt); len(r.Successors) != 1 || len(r.Lacks) != 1 {
		t.Errorf("it announces %+v, and lacks %+v", r.Successors, r.Lacks)
	}

	delete(s.committed, pathOf("shop_2.car"))
	if got := s.ledger.Report(s.committedAt).Successors; len(got) > 0 {
		t.Errorf("without a revision, it announces %+v", got)
	}
}
