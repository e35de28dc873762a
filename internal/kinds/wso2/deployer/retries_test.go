package deployer

import (
	"fmt"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/testbed/apim"
	"github.com/gatesync/gatesync/manifest"
)

const noConnector = "Unknown mediator referenced by configuration element : {http://ws.apache.org/ns/synapse}mail"

// say writes a line of Micro Integrator's deployer two seconds later, and carries out the offers that follow.
func (s *site) say(level, message string) {
	s.now = s.now.Add(2 * time.Second)
	s.Log(fmt.Sprintf("[%s] %5s {CappDeployer} - %s \n", s.now.Format(stampLayout), level, message))
	s.now = s.now.Add(tick)
	for _, p := range s.step() {
		s.offers[p]++
		s.offer(p)
	}
}

func (s *site) sayRefused(car, why string) {
	s.say("ERROR", "Error occurred while deploying the Carbon application: "+car+". Reverting. org.apache.synapse.SynapseException: "+why)
}

func (s *site) sayDeployed(car string) {
	s.say("INFO", "Successfully Deployed Carbon Application : "+car+"{super-tenant}")
}

func (s *site) lacks() []artifact.Lack {
	return s.ledger.Report(func(p manifest.Path) Committed { return Committed{Digest: s.committed[p], Revision: 1} }).Lacks
}

func TestACARThatCameBeforeItsConnectorIsAwaitedAndTriedAgain(t *testing.T) {
	s := runningWith(t, micro())
	s.place("v1", "billing.car", "connectors.car")
	s.sayRefused("billing.car", noConnector)
	s.want("billing.car", artifact.Pending, 0)
	s.reopen()
	s.sayDeployed("connectors.car")
	s.want("billing.car", artifact.Pending, 1)
	s.sayDeployed("billing.car")
	s.want("billing.car", artifact.Runs, 1)
}

func TestAMissingConnectorIsFinalAtOnceIfNoOtherCARComes(t *testing.T) {
	s := runningWith(t, micro())
	s.place("v1", "billing.car")
	s.sayRefused("billing.car", noConnector)
	s.want("billing.car", artifact.Refused, 0, "mail")
}

func TestASecondVersionIsTriedAgainWhenTheFirstHasGone(t *testing.T) {
	s := runningWith(t, micro(), "old.car")
	s.place("v1", "new.car")
	s.sayRefused("new.car", "Duplicate swagger definition by the name: shop")
	s.want("new.car", artifact.Refused, 0)

	s.place("", "old.car")
	s.say("INFO", "Successfully undeployed Carbon Application : old.car{super-tenant}")
	s.want("new.car", artifact.Refused, 1)
	s.sayDeployed("new.car")
	s.want("new.car", artifact.Runs, 1)
}

func TestCARsThatNeverLoadGetOneTryForEachCause(t *testing.T) {
	s := runningWith(t, micro(), "good.car")
	s.place(apim.Missing, "a.car", "b.car")
	s.pass(10 * time.Minute)
	s.want("a.car", artifact.Refused, 0)
	s.want("b.car", artifact.Refused, 0)

	s.place("v2", "good.car", "more.car")
	s.pass(10 * time.Minute)
	s.want("a.car", artifact.Refused, 1)
	s.want("b.car", artifact.Refused, 1)
	s.want("good.car", artifact.Runs, 0)

	s.place("", "more.car")
	s.pass(10 * time.Minute)
	s.want("a.car", artifact.Refused, 2)
}

func TestACARIsNotTriedAgainWhileAMateMayRunIt(t *testing.T) {
	s := runningWith(t, micro())
	s.place(apim.Missing, "a.car")
	s.pass(time.Minute)
	s.ledger.Files[pathOf("a.car")].Refusal.Retry = true
	for _, mayRun := range []bool{true, false} {
		offers := s.ledger.Step(Input{Now: s.now, MateMayRun: func(manifest.Path) bool { return mayRun }})
		if isOffered := len(offers) > 0; isOffered == mayRun {
			t.Errorf("a mate may run it: %t, and the offers are %q", mayRun, offers)
		}
	}
}

func TestASlowNewCARIsWaitedFor(t *testing.T) {
	s := runningWith(t, micro(), "a.car")
	s.place(apim.Slow, "b.car")
	s.pass(50 * time.Second)
	s.want("b.car", artifact.Pending, 0)
	s.pass(15 * time.Second)
	s.want("b.car", artifact.Runs, 0)
}

func TestSilenceAboutACARFailsWhenItsTimeIsUp(t *testing.T) {
	s := runningWith(t, micro(), "a.car")
	s.filter = func(string) bool { return false }
	s.place("v1", "b.car")
	s.pass(longestStep - time.Minute)
	s.want("b.car", artifact.Pending, 0)
	s.pass(2 * time.Minute)
	s.want("b.car", artifact.Refused, 0, "no line")
	s.filter = nil
	s.sayDeployed("b.car")
	s.want("b.car", artifact.Runs, 0)
}

func TestSilenceMeansNothingAfterLostLines(t *testing.T) {
	s := runningWith(t, micro(), "a.car")
	s.filter = func(string) bool { return false }
	s.place("v1", "b.car")
	s.pass(time.Second)
	s.ledger.Step(Input{Now: s.now, Gap: true})
	s.filter = nil
	s.sayDeployed("a.car")
	s.filter = func(string) bool { return false }
	s.pass(2 * longestStep)
	s.want("b.car", artifact.Unconfirmed, 0)
}

func TestATouchedCARThatRunsAwaitsItsLine(t *testing.T) {
	s := runningWith(t, micro(), "a.car")
	s.pass(2 * time.Second)
	s.touch(pathOf("a.car"))
	s.pass(tick)
	s.want("a.car", artifact.Pending, 0)
	s.pass(20 * time.Second)
	s.want("a.car", artifact.Runs, 0)
}

func TestAGatewayLacksAnApplicationUntilSomeVersionRunsAgain(t *testing.T) {
	s := runningWith(t, micro(), "shop_1.car")
	wantLack := func(path string) {
		t.Helper()
		got := s.lacks()
		if path == "" && len(got) > 0 || path != "" && (len(got) != 1 || got[0].Path != string(pathOf(path)) || !got[0].Ran) {
			t.Errorf("the gateway lacks %+v, want %q", got, path)
		}
	}

	s.place("", "shop_1.car")
	s.place(apim.Slow+apim.Missing, "shop_2.car")
	s.pass(5 * time.Second)
	wantLack("")
	s.pass(20 * time.Second)
	wantLack("shop_2.car")
	s.pass(35 * time.Second)
	s.want("shop_2.car", artifact.Refused, 0)
	wantLack("shop_2.car")

	s.place("v1", "shop_1.car")
	s.place("", "shop_2.car")
	s.pass(tick)
	wantLack("shop_1.car")
	s.pass(20 * time.Second)
	wantLack("")
}

func TestAStartWithoutAPidFileRefusesACARThatRan(t *testing.T) {
	s := runningWith(t, micro(), "billing.car", "connectors.car")
	s.pass(2 * longestStep)
	s.isDown = true
	s.step()
	s.isDown = false
	s.sayRefused("billing.car", noConnector)
	s.sayDeployed("connectors.car")
	s.want("billing.car", artifact.Runs, 0)

	s.parser.add(Entry{Event: Booted, At: s.now, Tenant: SuperTenant, Unannounced: true})
	if offers := s.step(); len(offers) != 1 || len(s.lacks()) != 1 {
		t.Errorf("the offers are %q, and the gateway lacks %+v", offers, s.lacks())
	}
	s.want("billing.car", artifact.Refused, 0, "mail")
}

func TestALackOutlastsAQuickTakeBack(t *testing.T) {
	s := runningWith(t, micro(), "a.car")
	s.place(apim.Missing, "a.car")
	for s.itemAt(pathOf("a.car")).State != artifact.Refused {
		s.pass(tick)
	}

	s.place("v1", "a.car")
	s.pass(tick)
	if got := s.lacks(); len(got) != 1 || !got[0].Ran {
		t.Errorf("the gateway lacks %+v", got)
	}
}

func TestAnEditedSecondVersionWaitsForTheDeletionOfTheFirst(t *testing.T) {
	s := runningWith(t, micro(), "shop_1.car")
	isBlamed := func(file string, byCommand bool) bool {
		committed := func(p manifest.Path) Committed {
			return Committed{Digest: s.committed[p], Revision: 1, ByCommand: byCommand}
		}
		return !s.ledger.itemOf(pathOf(file), s.ledger.Files[pathOf(file)], committed).Blameless
	}

	s.place("v1", "shop_2.car", "other_1.car")
	s.sayRefused("shop_2.car", "Duplicate swagger definition by the name: shop")
	s.sayRefused("other_1.car", "Duplicate swagger definition by the name: shop")
	s.want("shop_2.car", artifact.Refused, 0, "shop_1.car")
	if isBlamed("shop_2.car", false) || !isBlamed("shop_2.car", true) || !isBlamed("other_1.car", false) {
		t.Error("only an edit of the same application must escape the take-back")
	}

	s.place("", "shop_1.car")
	s.pass(tick)
	s.want("shop_2.car", artifact.Pending, 1)
	s.sayRefused("shop_2.car", noConnector)
	s.say("INFO", "Successfully undeployed Carbon Application : shop_1.car{super-tenant}")
	if !isBlamed("shop_2.car", false) {
		t.Error("a fault of its own must count")
	}
}

func TestAStartAwaitsTheTryOfACARThatCameBeforeItsConnector(t *testing.T) {
	for name, c := range map[string]struct {
		others []string
		state  artifact.State
		offers int
	}{
		"the connector follows": {[]string{"connectors.car"}, artifact.Pending, 1},
		"no other CAR follows":  {nil, artifact.Refused, 0},
	} {
		t.Run(name, func(t *testing.T) {
			s := runningWith(t, micro(), append([]string{"billing.car"}, c.others...)...)
			s.pass(2 * longestStep)
			s.isDown = true
			s.step()
			s.isDown = false

			s.parser.add(Entry{Event: Booting, At: s.now, Tenant: SuperTenant})
			s.sayRefused("billing.car", noConnector)
			for _, car := range c.others {
				s.sayDeployed(car)
			}
			s.parser.add(Entry{Event: Booted, At: s.now, Tenant: SuperTenant, Unannounced: true})
			s.step()
			s.want("billing.car", c.state, c.offers)
		})
	}
}

func TestATryIsAwaitedWhileTheGatewayStillCountsAsStopped(t *testing.T) {
	s := runningWith(t, micro())
	s.place("v1", "billing.car", "connectors.car")
	s.isDeaf = true
	s.sayRefused("billing.car", noConnector)
	s.sayDeployed("connectors.car")
	s.want("billing.car", artifact.Pending, 0)

	s.isDeaf = false
	s.say("INFO", "a line about something else")
	s.want("billing.car", artifact.Pending, 1)
}
