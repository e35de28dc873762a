package deployer

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/testbed/apim"
	"github.com/gatesync/gatesync/manifest"
)

func TestAWriteBackIsRecognized(t *testing.T) {
	const file = "proxy-services/p"
	for name, meanwhile := range map[string]func(*site){
		"after a crash of the daemon": func(s *site) { s.unwatched(time.Minute) },
		"with the clock of a file server": func(s *site) {
			s.fileServerAhead = time.Second
			s.unwatched(time.Minute)
		},
		"after the line of a save": func(s *site) {
			s.pass(10 * time.Second)
			s.parser.add(Entry{Event: Added, At: s.now, Tenant: SuperTenant, Kind: "proxy-services", Name: "p"})
		},
	} {
		s := running(t, "2.6.0", file)
		s.place(apim.Missing, file)
		meanwhile(s)
		s.pass(7 * time.Second)
		if got := s.ledger.Writer(pathOf(file), s.content[pathOf(file)]); got != artifact.WriteBack {
			t.Errorf("%s, the writer is %d", name, got)
		}
	}
}

// The product truncates the file just after its line, writes it in pieces, and then repeats its error.
// Looks fall anywhere in between, and the times of the file lag behind the clock.
func TestEachInterleavingOfAWriteBack(t *testing.T) {
	const file = "proxy-services/p"
	p, running1 := pathOf(file), apim.Reprint+contentOf(file, "v1")
	for looks := range 1 << 7 {
		s := running(t, "2.6.0", file)
		s.place(apim.Missing, file)
		s.pass(2 * time.Second)
		log := func(event Event) func() {
			return func() {
				s.now = s.now.Add(20 * time.Millisecond)
				e := Entry{Event: event, At: s.now.Add(3 * time.Millisecond), Tenant: SuperTenant, Kind: "proxy-services", Name: "p"}
				e.File, e.Error = s.Path("server/"+string(p)), "no class"
				s.parser.add(e)
			}
		}
		write := func(content string) func() {
			return func() { s.set(p, content, true); s.now = s.now.Add(40 * time.Millisecond) }
		}

		steps := []func(){log(Failed), log(Restoring), write("<"), write(running1), write(running1 + "\n"), log(Restored), log(Failed)}
		for i, step := range steps {
			step()
			if looks>>i&1 == 1 {
				s.step()
			}
		}
		s.step()
		it := s.itemAt(p)
		if s.ledger.Writer(p, s.content[p]) != artifact.WriteBack || it.Revision == 0 || it.Output != "no class" {
			t.Fatalf("looks %07b: %s", looks, it)
		}
	}
}

// A command waits for the changes that were found before it began. One of them has no answer until the write-back is there.
func TestAWriteBackIsAwaitedSinceTheOldestOpenChange(t *testing.T) {
	const file = "proxy-services/p"
	p := pathOf(file)
	s := running(t, "2.6.0", file)
	awaited := func() time.Time { return s.ledger.Report(s.committedAt).Awaited }

	s.place("v2", file)
	s.step()
	oldest := s.now

	s.now = s.now.Add(time.Second)
	s.place(apim.Missing, file)
	s.step()

	s.now = s.now.Add(2 * time.Second)
	for _, event := range []Event{Failed, Restoring} {
		e := Entry{Event: event, At: s.now, Tenant: SuperTenant, Kind: "proxy-services", Name: "p"}
		e.File, e.Error = s.Path("server/"+string(p)), "no class"
		s.parser.add(e)
	}
	s.step()
	s.want(file, artifact.Pending, 0, "about to write the running version back")
	if got := awaited(); !got.Equal(oldest) {
		t.Errorf("before the write-back, a change of %s is awaited, want %s", got, oldest)
	}

	s.now = s.now.Add(300 * time.Millisecond)
	s.set(p, apim.Reprint+contentOf(file, "v1"), true)
	s.step()
	s.want(file, artifact.Refused, 0)
	if got := awaited(); !got.IsZero() {
		t.Errorf("after the write-back, a change of %s is still awaited", got)
	}
}

func TestACommittedWriteBackStillFailsItsCommand(t *testing.T) {
	p := pathOf("proxy-services/p")
	s := running(t, "2.6.0", "proxy-services/p")
	s.place(apim.Missing, "proxy-services/p")
	s.pass(17 * time.Second)
	stateWith := func(mtime int64) artifact.State {
		committed := func(manifest.Path) Committed { return Committed{Digest: s.content[p], MTime: mtime, Revision: 3} }
		return s.ledger.itemOf(p, s.ledger.Files[p], committed).State
	}

	if shared, reverted := stateWith(s.versions[p].MTime), stateWith(1); shared != artifact.Refused || reverted != artifact.Runs {
		t.Errorf("on a shared directory it is %s, and after a revert %s", shared, reverted)
	}
	s.pass(sharedRefusalTime)
	if later := stateWith(s.versions[p].MTime); later != artifact.Runs {
		t.Errorf("later it is %s", later)
	}
}

func TestATakeBackToTheWrittenBackVersionIsNotOffered(t *testing.T) {
	const file = "proxy-services/p"
	s := running(t, "2.6.0", file)
	s.place(apim.Missing, file)
	s.pass(18 * time.Second)

	s.place("v1", file)
	s.pass(time.Minute)
	s.want(file, artifact.Runs, 0)
}

func TestAWriteBackIsToldFromACorrection(t *testing.T) {
	const file = "proxy-services/p"
	p := pathOf(file)
	s := running(t, "2.6.0", file)
	s.place(apim.Missing, file)
	s.pass(16 * time.Second)
	if got := s.ledger.Writer(p, s.content[p]); got != artifact.WriteBack {
		t.Errorf("the write-back has the writer %d", got)
	}

	s.Write(string(p), contentOf(file, "v1"))
	s.pass(tick)
	if got := s.ledger.Writer(p, s.content[p]); got != artifact.Untold {
		t.Errorf("the correction has the writer %d", got)
	}
	s.pass(time.Minute)
	s.want(file, artifact.Runs, 1)
}

func TestACorrectionOfAnUnseenWriteBackIsAnEdit(t *testing.T) {
	const file = "proxy-services/p"
	p := pathOf(file)
	s := running(t, "2.6.0", file)
	s.place(apim.Missing, file)
	s.step()
	for !strings.HasPrefix(s.content[p], apim.Reprint) {
		s.unwatched(tick)
	}

	s.unwatched(time.Second)
	s.Write(string(p), contentOf(file, "v2"))
	s.step()
	if got := s.ledger.Writer(p, s.content[p]); got != artifact.Untold {
		t.Errorf("the correction has the writer %d", got)
	}
	s.pass(time.Minute)
	s.want(file, artifact.Runs, 1)
}

func TestAWriteBackOverAnotherVersionIsOne(t *testing.T) {
	const file = "proxy-services/p"
	p := pathOf(file)
	s := running(t, "2.6.0", file)
	s.place(apim.Missing, file)
	for s.ledger.Files[p].WriteBack.At.IsZero() {
		s.pass(tick)
	}
	s.want(file, artifact.Pending, 0)

	s.place("v2", file)
	s.step()
	s.pass(time.Second)
	s.want(file, artifact.Refused, 0, "written that back")
	if got := s.ledger.Writer(p, s.content[p]); got != artifact.WriteBack {
		t.Errorf("the writer is %d", got)
	}
}

func TestAnErrorAloneAnnouncesAWriteBack(t *testing.T) {
	for file, bad := range map[string]string{"proxy-services/p": contentOf("p", apim.Missing), "api/a": "malformed"} {
		s, p := withOnlyErrors(t), pathOf(file)
		s.place("v1", file)
		s.pass(time.Minute)
		s.committed[p] = bad
		s.set(p, bad, false)
		s.pass(20 * time.Second)

		s.want(file, artifact.Refused, 0, "written that back")
		told := s.ledger.Report(func(manifest.Path) Committed { return Committed{Digest: bad} }).WrittenBack
		if got := s.ledger.Writer(p, s.content[p]); got != artifact.WriteBack || strings.Join(told, "") != s.content[p] {
			t.Errorf("%s has the writer %d, and other nodes learn of %q", file, got, told)
		}
	}
}

func TestTheQuickCorrectionOfANewFileIsNoWriteBack(t *testing.T) {
	s, p := withOnlyErrors(t), pathOf("api/new")
	s.set(p, "malformed", true)
	for range 80 {
		if s.itemAt(p).State != artifact.Refused {
			s.pass(tick)
		}
	}
	s.want("api/new", artifact.Refused, 0)

	s.set(p, contentOf("new", "v1"), true)
	s.pass(tick)
	if got := s.ledger.Writer(p, s.content[p]); got != artifact.Anybody {
		t.Errorf("the writer is %d", got)
	}
}

// A correction arrives while the gateway deals with the faulty version, and the write-back overwrites it.
func TestARefusalIsNotBlamedOnTheNextVersion(t *testing.T) {
	const file = "proxy-services/p"
	p := pathOf(file)
	for looks := range 1 << 4 {
		for arrival := range 3 {
			s := running(t, "2.6.0", file)
			s.complete = func(in *Input) {
				in.Committed = func(p manifest.Path) Committed { return Committed{Digest: s.committed[p]} }
			}
			s.place(apim.Missing, file)
			s.pass(2 * time.Second)

			log := func(event Event) func() {
				return func() {
					e := Entry{Event: event, At: s.now, Tenant: SuperTenant, Kind: "proxy-services", Name: "p", Error: "no class"}
					e.File = s.Path("server/" + string(p))
					s.parser.add(e)
				}
			}
			steps := []func(){log(Failed), log(Restoring), func() { s.set(p, apim.Reprint+contentOf(file, "v1"), true) }}
			for i, step := range slices.Insert(steps, arrival, func() { s.place("v3", file) }) {
				s.now = s.now.Add(40 * time.Millisecond)
				step()
				if looks>>i&1 == 1 {
					s.step()
				}
			}
			s.step()

			it, fate := s.itemAt(p), s.ledger.Judge(p, s.content[p]).Fate
			if it.State != artifact.Pending || fate != artifact.Outdated {
				t.Errorf("looks %04b, arrival %d: the write-back has the fate %d, and %s", looks, arrival, fate, it)
			}
		}
	}
}

func TestAWriteBackDoesNotRefuseAVersionThatHasYetToArrive(t *testing.T) {
	const file = "proxy-services/p"
	s := running(t, "2.6.0", file)
	s.place(apim.Missing, file)
	s.step()
	s.unwatched(20 * time.Second)
	s.step()

	s.committed[pathOf(file)] = contentOf(file, "v3")
	if it := s.itemAt(pathOf(file)); it.Revision != 0 {
		t.Errorf("the next revision is blamed: %s", it)
	}
}
