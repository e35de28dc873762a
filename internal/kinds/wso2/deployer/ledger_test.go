package deployer

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
	"github.com/gatesync/gatesync/internal/testbed/apim"
)

func TestALogWithOnlyErrorsConfirmsNothing(t *testing.T) {
	s := newSite(t)
	s.filter = func(record string) bool { return strings.Contains(record, "ERROR") }
	s.place("v1", "api/a")
	s.restart("2.6.0")
	s.place("v2", "api/a")
	s.place(apim.Missing, "api/b")
	s.pass(21 * time.Second)
	s.want("api/a", artifact.Unconfirmed, 0)
	s.want("api/b", artifact.Refused, 0, "com.example.Missing")
	if open := s.ledger.Files[pathOf("api/a")].Open; !open.IsZero() {
		t.Errorf("after the delay, commands still wait since %s", open)
	}
}

// withOnlyErrors returns a site whose log has the level WARN, long after it has loaded api/a.
func withOnlyErrors(t *testing.T) *site {
	s := newSite(t)
	s.filter = func(record string) bool { return strings.Contains(record, "ERROR") }
	s.restart("2.6.0")
	s.place("v1", "api/a")
	s.pass(2 * longestStep)
	return s
}

func TestADeletionNeedsItsLine(t *testing.T) {
	s := withOnlyErrors(t)
	s.place("", "api/a")
	s.pass(time.Second)
	s.want("api/a", artifact.Unconfirmed, 0)
}

func TestARestartWithoutALineEndsARefusal(t *testing.T) {
	s := withOnlyErrors(t)
	for _, text := range []string{apim.Missing, "v2"} {
		s.place(text, "api/a")
		s.pass(time.Minute)
		s.want("api/a", artifact.Refused, 0, "earlier version")
	}
	s.restart("2.6.0")
	s.ledger.Step(Input{Now: s.now, Process: s.now})
	s.want("api/a", artifact.Unconfirmed, 0)
}

func TestNoLineRefusesAnOldFile(t *testing.T) {
	s := withOnlyErrors(t)
	s.parser.add(Entry{Event: Failed, At: s.now, Tenant: SuperTenant, File: s.Path("server/" + string(pathOf("api/a")))})
	s.pass(time.Second)
	s.want("api/a", artifact.Unconfirmed, 0)
}

func TestLinesWithoutProgressKeepNoFilePending(t *testing.T) {
	s := running(t, "2.6.0", "api/a")
	s.filter = func(string) bool { return false }
	s.place("v2", "api/a")
	for range longestStep/(5*time.Second) + 5 {
		s.parser.add(Entry{Event: Working, At: s.now, Tenant: SuperTenant})
		s.pass(5 * time.Second)
	}
	s.want("api/a", artifact.Unconfirmed, 0)
}

func TestAnAPIThatOutlivesItsCARIsReported(t *testing.T) {
	for undeployed, want := range map[string]artifact.State{"a:v1": artifact.Runs, "other": artifact.Refused} {
		s := running(t, "2.6.0")
		hear := func(entries ...Entry) {
			s.now = s.now.Add(time.Second)
			for _, e := range entries {
				e.At, e.Tenant = s.now, SuperTenant
				s.parser.add(e)
			}
			s.step()
		}

		s.place("v1", capp)
		hear(Entry{Event: CARBegun, Kind: CARs, File: capp}, Entry{Event: Deployed, Kind: "api", Name: "a:v1"}, Entry{Event: CARDeployed})
		s.place("", capp)
		hear(Entry{Event: Undeployed, Kind: "api", Name: undeployed}, Entry{Event: Undeployed, Kind: CARs, Name: "cappApp_1.0.0"})
		s.want(capp, want, 0)

		s.place("v2", capp)
		hear(Entry{Event: CARBegun, Kind: CARs, File: capp}, Entry{Event: Failed, Kind: CARs, Duplicate: true})
		if it := s.itemAt(pathOf(capp)); (it.Advice == restartAdvice) != (want == artifact.Refused) {
			t.Errorf("the next version: %s", it)
		}
	}
}

func TestALostPartOfTheLogEndsNoWait(t *testing.T) {
	files := []string{"api/a", "api/b", "api/c", "api/d", "api/e", "api/f"}
	s := running(t, "2.6.0", files...)
	s.place("v2", files...)
	s.pass(22 * time.Second)
	s.ledger.Step(Input{Now: s.now, Gap: true, Deaf: true})
	s.want("api/f", artifact.Pending, 0)
	s.pass(5 * time.Second)
	s.want("api/f", artifact.Runs, 0)
}

func TestATenantConfirmsWhileItIsLoaded(t *testing.T) {
	const p = "1/" + synapseDir + "api/a.xml"
	s := newSite(t)
	s.ledger = NewLedger(LayoutAt(carbon.TenantsDir), 20*time.Second)
	log := func(class, message string) {
		s.Log(fmt.Sprintf("TID: [1] [] [%s] @shop.example [1] [AM] INFO {%s} -  %s\n", s.now.Format(stampLayout), class, message))
	}
	want := func(after time.Duration, state artifact.State) {
		t.Helper()
		s.step()
		s.now = s.now.Add(after)
		if offers := s.step(); s.itemAt(p).State != state || len(offers) > 0 {
			t.Errorf("%s, with the offers %q; want %s", s.itemAt(p), offers, state)
		}
	}

	s.set(p, contentOf("a", "v1"), false)
	want(time.Minute, artifact.Unconfirmed)

	const added = "API : a was added to the Synapse configuration successfully"
	const place = "artifact repository at : /opt/apim/repository/tenants/1/synapse-configs/default"
	log("DependencyTracker", added) // as for the placeholders of a new tenant
	log("MultiXMLConfigurationBuilder", "Building synapse configuration from the synapse "+place)
	log("DependencyTracker", added)
	log("SynapseConfigurationBuilder", "Loaded Synapse configuration from the "+place)
	want(time.Minute, artifact.Runs)

	s.set(p, contentOf("a", "v2"), false)
	want(time.Second, artifact.Pending)
	log("TenantAxisUtils", "Starting to clean tenant : shop.example")
	want(time.Minute, artifact.Unconfirmed)
}

func TestAChangeThatAStartDoesNotNameGetsItsTime(t *testing.T) {
	s := running(t, "2.6.0", "api/a")
	s.filter = func(record string) bool { return !strings.Contains(record, "Sequence") }
	s.place("v1", "sequences/s")
	s.restart("2.6.0")
	for _, waits := range []bool{true, false} {
		s.pass(15 * time.Second)
		if open := s.ledger.Files[pathOf("sequences/s")].Open; open.IsZero() == waits {
			t.Errorf("at %s, commands wait since %s", s.now, open)
		}
	}
	s.want("sequences/s", artifact.Unconfirmed, 0)
}

func TestFilesOlderThanTheLogAreLeftAlone(t *testing.T) {
	s := running(t, "2.6.0", "api/old", "api/a")
	s.unwatched(10 * time.Minute)
	s.ledger = NewLedger(s.ledger.Layout, s.ledger.Delay)
	for p, v := range s.versions {
		s.changed[p] = Change{Path: p, Version: v}
	}
	s.place(apim.Missing, "api/a")
	s.pass(time.Minute)
	s.want("api/old", artifact.Unconfirmed, 0)
	s.want("api/a", artifact.Refused, 0)
}

func TestTheTextOfAClientIsNoRefusal(t *testing.T) {
	s := running(t, "2.6.0", "api/a", "api/b")
	record := func(logger, message string) string {
		return fmt.Sprintf("TID: [-1234] [] [%s] ERROR {org.apache.synapse.%s} -  %s\n", s.now.Format(stampLayout), logger, message)
	}
	refusal := func(file string) string {
		message := "Update of the Synapse Artifact from file : " + s.Path("server/"+string(pathOf(file))) + " : Failed!"
		return record("deployers.AbstractSynapseArtifactDeployer", message)
	}

	s.place("v2", "api/b")
	s.Log(record("mediators.builtin.LogMediator", "body = \n"+refusal("api/a")))
	s.Log(record("mediators.builtin.LogMediator", "To: /"+refusal("api/b")))
	s.pass(time.Second)
	s.want("api/a", artifact.Runs, 0)
	s.want("api/b", artifact.Pending, 0)

	// A whole line about a queued file cannot be told from the deployer's, which then corrects it.
	s.Log(refusal("api/b"))
	s.pass(time.Second)
	s.want("api/b", artifact.Refused, 0)
	s.pass(15 * time.Second)
	s.want("api/b", artifact.Runs, 0)
}

// Whatever happens, only what is served counts as confirmed, and each file that is not served ends up refused.
func TestRandomWork(t *testing.T) {
	files := []string{"api/a", "api/b", "api/c", "sequences/s", "proxy-services/p", capp}
	for seed := range uint64(*seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			version := []string{"2.6.0", "3.1.0"}[seed%2]
			settings := apim.Stock(version)
			if seed%3 == 0 {
				settings = withTimers(settings, []time.Duration{time.Second, time.Minute}[r.IntN(2)])
			}
			s := runningWith(t, settings, files[1:]...)
			for range 20 {
				s.actRandomly(r, settings, files[r.IntN(len(files))])
			}

			s.pass(max(2*time.Minute, 8*settings.Poll))
			for p, content := range s.content {
				it, served := s.itemAt(p), s.gateway.Serves()["server/"+string(p)]
				if it.State == artifact.Pending || served != strings.TrimPrefix(content, apim.Reprint) && it.State != artifact.Refused {
					t.Errorf("%s: %s, with %q on the disk and %q served", p, it, content, served)
				}
			}
		})
	}
}

var seeds = flag.Int("seeds", 50, "how many seeds TestRandomWork runs")

func (s *site) actRandomly(r *rand.Rand, settings apim.Settings, file string) {
	text := []string{"v1", "v2", "v3", "v4", "", apim.Missing, apim.Invalid}[r.IntN(7)]
	pause := []time.Duration{tick, time.Second, 3 * time.Second, 10 * time.Second, 20 * time.Second}[r.IntN(5)]
	action := []string{"place", "place", "place", "place", "place", "save", "save", "restart", "stop the daemon"}[r.IntN(9)]
	s.t.Logf("%s: %s %s %q", s.now.Format("04:05.000"), action, file, text)

	switch {
	case action == "save" && file != capp:
		s.save(fmt.Sprint("v", r.IntN(4)), file)
	case action == "restart":
		s.restartWith(settings)
	case action == "stop the daemon":
		s.reopen()
		s.unwatched(pause)
	default:
		s.place(text, file)
	}
	s.pass(pause)
}
