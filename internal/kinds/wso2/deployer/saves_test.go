package deployer

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/testbed/apim"
	"github.com/gatesync/gatesync/manifest"
)

// wantLost expects the files of which a save is reported as lost.
func (s *site) wantLost(files ...string) {
	s.t.Helper()
	report := s.ledger.Report(func(manifest.Path) Committed { return Committed{} })
	lost := lists.Collect(report.Items, func(it artifact.Item) (manifest.Path, bool) {
		return manifest.Path(it.Path), it.State == artifact.Lost
	})
	slices.Sort(lost)
	if want := lists.Map(files, pathOf); !slices.Equal(lost, want) {
		s.t.Errorf("lost are %q, want %q", lost, want)
	}
}

// overtaken returns a site whose poll has loaded the file of api/a over a save.
func overtaken(t *testing.T) *site {
	s := running(t, "2.6.0", "api/a")
	s.place("of another gateway", "api/a")
	s.pass(11 * time.Second)
	s.gateway.DelayWrites(s.now.Add(8 * time.Second))
	s.save("v3", "api/a")
	s.pass(30 * time.Second)
	s.wantLost("api/a")
	return s
}

func TestASaveUnderAPollIsLostUntilAUserActs(t *testing.T) {
	for name, act := range map[string]func(*site){
		"saves again":                   func(s *site) { s.save("v3", "api/a") },
		"saves through another gateway": func(s *site) { s.place("v3", "api/a") },
		"touches the file":              func(s *site) { s.touch(pathOf("api/a")) },
		"waits for an hour":             func(s *site) { s.now = s.now.Add(lossTime) },
	} {
		t.Run(name, func(t *testing.T) {
			s := overtaken(t)
			s.reopen()
			s.restart("2.6.0")
			s.offer(pathOf("api/a"))
			s.pass(time.Second)
			s.wantLost("api/a")

			act(s)
			s.pass(10 * time.Second)
			s.wantLost()
		})
	}
}

func TestASaveThatIsNeverWrittenIsLost(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		s := running(t, "2.6.0", "api/a")
		s.gateway.DelayWrites(s.now.Add(time.Hour))
		s.save("v2", "api/a")
		s.save("v1", "api/new_v1")
		s.save("v1", "local-entries/of-the-registry")
		s.pass(time.Second)
		if restarts {
			s.restart("2.6.0")
		}
		s.pass(11 * time.Second)
		if !restarts {
			s.wantLost()
			s.pass(longestStep)
		}
		s.wantLost("api/a", "api/new_v1")

		for _, lost := range s.ledger.Losses {
			advice := s.ledger.itemOfLoss(lost).Advice
			if hasFile := lost.Path == pathOf("api/a"); strings.Contains(advice, "touch") != hasFile {
				t.Errorf("the advice for %s is %q", lost.Path, advice)
			}
		}
	}
}

func TestOrdinaryWorkLosesNoSave(t *testing.T) {
	s := running(t, "2.6.0", "api/a", "api/b", "proxy-services/p", "proxy-services/q")
	s.save("v2", "api/a")
	s.save("v3", "api/a")
	s.save("v1", "api/new")
	s.place("v2", "api/b", "proxy-services/p")
	s.place(apim.Missing, "proxy-services/q")
	s.pass(time.Minute)
	s.wantLost()

	s.save("v4", "api/a")
	s.unwatched(6 * time.Second)
	s.place("v5", "api/a")
	s.unwatched(time.Minute)
	s.pass(time.Minute)
	s.wantLost()
}

func TestLinesOfTheTrackerAloneLoseNoSave(t *testing.T) {
	s := running(t, "2.6.0", "api/a")
	s.filter = func(record string) bool { return strings.Contains(record, "DependencyTracker") }
	s.place("v2", "api/a", "api/new")
	s.pass(2 * time.Minute)
	s.wantLost()
}

// onFileServer returns a site whose files other machines can write in place.
func onFileServer(t *testing.T) *site {
	s := running(t, "2.6.0", "api/a")
	s.complete = func(in *Input) { in.OtherClock = true }
	s.pass(time.Second)
	return s
}

func TestAWriteOverAnUnseenSaveIsNotTakenForTheSave(t *testing.T) {
	for name, watched := range map[string]time.Duration{"no look since the call": 0, "no look since the write": 3 * time.Second} {
		t.Run(name, func(t *testing.T) {
			s := onFileServer(t)
			s.save("v2", "api/a")
			s.pass(watched)
			s.unwatched(7*time.Second - watched)
			if got := s.content[pathOf("api/a")]; got != contentOf("api/a", "v2") {
				t.Fatalf("the gateway has not written the save: %s", got)
			}

			s.Write("server/"+string(pathOf("api/a")), contentOf("api/a", "of another machine"))
			s.pass(time.Second)
			s.want("api/a", artifact.Pending, 0)

			s.pass(time.Minute)
			s.want("api/a", artifact.Runs, 1)
			s.wantLost()
		})
	}
}

func TestNoWriteOnAFileServerHidesAnother(t *testing.T) {
	for _, ahead := range []time.Duration{-time.Hour, -10 * time.Second, -2 * time.Second, time.Millisecond, 3 * time.Second} {
		for _, gap := range []time.Duration{0, tick, 2 * time.Second} {
			t.Run(fmt.Sprint("clock ", ahead, " gap ", gap), func(t *testing.T) {
				s := onFileServer(t)
				s.fileServerAhead = ahead
				s.save("v2", "api/a")
				for s.content[pathOf("api/a")] != contentOf("api/a", "v2") {
					s.step()
					s.unwatched(tick)
				}

				s.unwatched(gap)
				s.now = s.now.Add(time.Millisecond)
				s.Write("server/"+string(pathOf("api/a")), contentOf("api/a", "of another machine"))
				s.pass(time.Second)
				s.want("api/a", artifact.Pending, 0)

				s.pass(time.Minute)
				s.want("api/a", artifact.Runs, 1)
				s.wantLost()
			})
		}
	}
}

func TestOnlyASaveOnAFileServerNeedsAnOffer(t *testing.T) {
	for offers, s := range []*site{running(t, "2.6.0", "api/a"), onFileServer(t)} {
		s.save("v2", "api/a")
		s.pass(2 * time.Minute)
		s.want("api/a", artifact.Runs, offers)
		s.wantLost()
	}
}

func TestALateWriteIsNoLostSave(t *testing.T) {
	for _, delay := range []time.Duration{11 * time.Second, 8 * time.Minute} {
		s := running(t, "2.6.0", "api/a")
		s.gateway.DelayWrites(s.now.Add(delay))
		s.save("v2", "api/a")
		s.save("v1", "api/new_v1")
		s.pass(delay - tick)
		s.want("api/a", artifact.Pending, 0)
		s.wantLost()

		s.pass(time.Minute)
		s.want("api/a", artifact.Runs, 0)
		s.want("api/new_v1", artifact.Runs, 0)
		s.wantLost()
		if !s.ledger.Speaks() {
			t.Errorf("after %s, the log counts as silent", delay)
		}
	}
}
