package loop

import (
	"fmt"
	"path"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"time"
	"weak"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// bulk answers a loop's effects at once, as a fast disk and a lone node would.
type bulk struct {
	loop *Loop
	now  time.Time
	view manifest.View
	most int                      // the largest number of paths in one Look
	sent func(Propose)            // called before each proposal is committed
	gone []manifest.Path          // at and below these, looks find nothing
	text map[manifest.Path]string // the content of files; others contain their name
	todo []Event

	verdicts map[manifest.Path]*artifact.Verdict // of the looks
	slow     manifest.Digest                     // content whose fetch gets no answer
	unpacked manifest.Path                       // the folder that the gateway has made of a WAR
	missing  pathSet                             // like gone, for many single files
	files    pathSet                             // these are files although their names have no extension

	hasOtherWAR bool // unpacked is of a WAR that is not beside it

	slowDir manifest.Path // below it, looks are kept in unread
	unread  []LookAt

	fromMemory bool  // of the looks
	unsent     error // if it is set, each proposal fails with it

	logged func(manifest.Commit) // called with each commit
	begun  func(Apply)           // called with each Apply; may be nil

	kept         []Keep
	applied      []manifest.Path // in the order of the steps
	longestApply int
}

func newBulk(st State) *bulk {
	b := &bulk{now: time.Unix(1_700_000_000, 0), sent: func(Propose) {}, logged: func(manifest.Commit) {}}
	b.view = manifest.View{Tree: "server", Revision: 1, Manifest: manifest.New()}
	b.loop = New(DefaultConfig("me", "server"), st)
	return b
}

func (b *bulk) run(events ...Event) {
	b.todo = append(b.todo, events...)
	for len(b.todo) > 0 {
		ev := b.todo[0]
		b.todo = b.todo[1:]
		for _, e := range b.loop.Handle(b.now, ev) {
			b.answer(e)
		}
	}
}

func (b *bulk) answer(e Effect) {
	switch e := e.(type) {
	case Look:
		b.most = max(b.most, len(e.Paths))
		ev := Looked{}
		for _, at := range e.Paths {
			if b.slowDir != "" && at.Path.Under(b.slowDir) {
				b.unread = append(b.unread, at)
				continue
			}
			obs := b.look(at.Path)
			obs.Ignored = b.unpacked != "" && at.Path.Top() == b.unpacked
			obs.InOtherWAR = obs.Ignored && b.hasOtherWAR
			obs.Verdict, obs.MayBeFromMemory = b.verdicts[at.Path], b.fromMemory
			ev.Observations = append(ev.Observations, obs)
		}
		b.todo = append(b.todo, ev)
	case Fetch:
		ev := Fetched{}
		for _, ref := range e.Blobs {
			if ref.Digest != b.slow {
				ev.Have = append(ev.Have, ref.Digest)
			}
		}
		b.todo = append(b.todo, ev)
	case Apply:
		if b.begun != nil {
			b.begun(e)
		}
		b.longestApply = max(b.longestApply, len(e.Steps))
		ev := Applied{}
		for _, s := range e.Steps {
			b.applied = append(b.applied, s.Path)
			done := StepResult{Path: s.Path, Outcome: StepDone}
			if s.Op != Remove {
				done.Ancestor = new(s.Ancestor(Stamp{}))
			}
			ev.Results = append(ev.Results, done)
		}
		b.todo = append(b.todo, ev)
	case Keep:
		b.kept = append(b.kept, e)
	case Propose:
		if b.unsent != nil {
			b.todo = append(b.todo, Proposed{Batch: e.Batch, Err: b.unsent})
			return
		}
		b.sent(e)
		next := b.view.Manifest.Clone()
		b.view.Revision++
		c := manifest.Commit{Revision: b.view.Revision, ID: manifest.ChangesetID{Node: "me", Seq: uint64(b.view.Revision)}, Tree: "server", Origin: e.Origin}
		for _, ch := range e.Changes {
			old, _ := next.Get(ch.Path)
			if ch.New.Absent() {
				next.Delete(ch.Path)
			} else {
				next.Set(ch.Path, manifest.Node{Entry: ch.New, Revision: b.view.Revision, Author: "me"})
			}
			c.Changes = append(c.Changes, manifest.Committed{Path: ch.Path, Old: old, New: ch.New})
		}
		b.view.Manifest = next
		b.logged(c)
		switch e.Import {
		case manifest.ImportPart:
			b.view.Importer = "me"
		case manifest.ImportEnd:
			b.view.Importer = ""
		default:
		}
		b.todo = append(b.todo, Proposed{Batch: e.Batch, Result: manifest.Result{Revision: b.view.Revision}},
			Committed{View: b.view, Commits: []manifest.Commit{c}})
	}
}

// look finds a directory at a path without an extension, and otherwise a file that has its name
// as its content.
func (b *bulk) look(p manifest.Path) Observation {
	switch {
	case b.missing.has(p), slices.ContainsFunc(b.gone, func(dir manifest.Path) bool { return p == dir || p.Under(dir) }):
		return Observation{Path: p, Result: Gone}
	case path.Ext(string(p)) == "" && !b.files.has(p):
		return Observation{Path: p, Result: Seen, Entry: manifest.Entry{Kind: manifest.Dir, Mode: 0o755}}
	}
	text := []byte(p.Base())
	if own, ok := b.text[p]; ok {
		text = []byte(own)
	}
	return Observation{Path: p, Result: Seen, Entry: manifest.Entry{
		Kind: manifest.File, Mode: 0o644, Size: int64(len(text)), Digest: manifest.DigestOf(text),
	}}
}

// pass lets time go by, with a Tick at each timer.
func (b *bulk) pass(d time.Duration) {
	end := b.now.Add(d)
	for at, ok := b.loop.timers.next(); ok && !at.After(end); at, ok = b.loop.timers.next() {
		b.now = at
		b.run(Tick{})
	}
	b.now = end
}

func manyPaths(n int) []manifest.Path {
	paths := make([]manifest.Path, n)
	for i := range paths {
		paths[i] = manifest.Path(fmt.Sprintf("tenant-%03d-api-%06d.xml", i/1000, i))
	}
	return paths
}

func heapInUse() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// A scan that finds many files must not have all of them looked at at once.
func TestManyFilesAreTakenInPortions(t *testing.T) {
	const n = 3*maxLookPortion + 5
	b := newBulk(State{SameBoot: true})
	b.run(Committed{View: b.view, Jump: true}, Hinted{Paths: manyPaths(n)}, Scanned{})
	if got := b.view.Manifest.Len(); got != n {
		t.Errorf("%d of %d files were committed", got, n)
	}
	if b.most > maxLookPortion {
		t.Errorf("%d paths were looked at at once, the most is %d", b.most, maxLookPortion)
	}
	if st := b.loop.Status(); st.Unsettled != 0 || st.Applied != b.view.Revision {
		t.Errorf("at the end: %+v", st)
	}
}

// While a scan's files wait for their looks, an edit is looked at at once.
func TestAnEditDoesNotWaitForAScan(t *testing.T) {
	b := newBulk(State{SameBoot: true})
	b.loop.Handle(b.now, Hinted{Paths: manyPaths(3 * maxLookPortion)})
	out := b.loop.Handle(b.now, Hinted{Paths: []manifest.Path{"z"}, Witnessed: true})
	if look, ok := out[0].(Look); !ok || len(look.Paths) != 1 || look.Paths[0].Path != "z" {
		t.Errorf("the loop answered %v", out)
	}
}

// More steps than one Apply takes are in order over all of them.
func TestManyStepsKeepTheirOrder(t *testing.T) {
	const n = 2*maxAdditions + 100
	b := newBulk(State{SameBoot: true})
	order := manifest.OrderOf("haproxy")
	b.loop.cfg.Order = order
	for i, p := range manyPaths(n) {
		if i%3 == 0 {
			p += ".cfg"
		}
		text := []byte(p)
		b.view.Manifest.Set(p, manifest.Node{Revision: 1, Author: "other", Entry: manifest.Entry{
			Kind: manifest.File, Mode: 0o644, Size: int64(len(text)), Digest: manifest.DigestOf(text),
		}})
	}
	b.run(Committed{View: b.view, Jump: true}, Scanned{})
	if len(b.applied) != n {
		t.Fatalf("%d of %d files were written", len(b.applied), n)
	}
	if !slices.IsSortedFunc(b.applied, func(p, q manifest.Path) int { return order.Rank(p) - order.Rank(q) }) {
		t.Error("files were written before others of a lower rank")
	}
}

// processorTime is what this process has used. Unlike the time on the clock it hardly
// depends on what else the machine does.
func processorTime() time.Duration {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used)
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

func BenchmarkImport(b *testing.B) {
	for _, n := range []int{10_000, 100_000, 1_000_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			start := processorTime()
			for b.Loop() {
				paths := manyPaths(n)
				before := heapInUse()
				x := newBulk(State{SameBoot: true})
				x.sent = func(e Propose) {
					if e.Batch == 1 { // all files wait to be proposed
						b.ReportMetric(float64(heapInUse()-before)/float64(n), "waiting-B/file")
					}
				}
				x.run(Committed{View: x.view, Jump: true}, Hinted{Paths: paths}, Scanned{})
				if got := x.view.Manifest.Len(); got != n {
					b.Fatalf("%d of %d files were committed", got, n)
				}
				b.ReportMetric(float64(heapInUse()-before)/float64(n), "resting-B/file")
				runtime.KeepAlive(x)
				runtime.KeepAlive(paths)
			}
			b.ReportMetric(float64((processorTime()-start).Microseconds())/float64(b.N)/float64(n), "cpu-µs/file")
		})
	}
}

// What the deletion guard remembers of an import is freed without any further event.
func TestArrivalsAreForgottenAtRest(t *testing.T) {
	b := newBulk(State{SameBoot: true})
	var files Hinted
	for i := range 2 * manyArrivals {
		files.Paths = append(files.Paths, manifest.Path(fmt.Sprint(i, ".xml")))
	}
	b.run(Committed{View: b.view}, Scanned{}, files)
	if n := len(b.loop.deletions.arrivals); n != len(files.Paths) {
		t.Fatalf("%d arrivals, want %d", n, len(files.Paths))
	}
	begun, window := b.now, b.loop.cfg.Window
	for at, ok := b.loop.timers.next(); ok && b.now.Sub(begun) < time.Hour; at, ok = b.loop.timers.next() {
		b.now = at
		b.run(Tick{})
	}
	if n, took := len(b.loop.deletions.arrivals), b.now.Sub(begun); n > 0 || took < window || took > 3*window {
		t.Errorf("%d arrivals at the last timer, after %v", n, took)
	}
}

// The ancestors that were read from the records have paths and nodes of their own. They are freed
// once the loop has those of the log.
func TestSavedAncestorsAreFreed(t *testing.T) {
	saved := NewAncestorMap()
	kept := weak.Make(saved)
	b := newBulk(State{SameBoot: true, Ancestors: saved})
	b.run(Committed{View: b.view})
	runtime.GC()
	if kept.Value() != nil {
		t.Error("the loop still has them")
	}
	runtime.KeepAlive(b)
}

func TestOnlyAdditionsFillALongerApply(t *testing.T) {
	b := newBulk(State{SameBoot: true})
	commit := func(text string) (longest int) {
		b.view.Manifest, b.view.Revision = manifest.New(), b.view.Revision+1
		for _, p := range manyPaths(maxAdditions + 1) {
			content := []byte(string(p) + text)
			entry := manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: int64(len(content)), Digest: manifest.DigestOf(content)}
			b.view.Manifest.Set(p, manifest.Node{Revision: b.view.Revision, Author: "other", Entry: entry})
		}

		b.longestApply = 0
		b.run(Committed{View: b.view, Jump: true}, Scanned{})
		return b.longestApply
	}

	if longest := commit(""); longest != maxAdditions {
		t.Errorf("an Apply of new files has %d steps, want %d", longest, maxAdditions)
	}
	if longest := commit("changed"); longest != ApplyMost {
		t.Errorf("an Apply of changed files has %d steps, want %d", longest, ApplyMost)
	}
}

func TestALookIsToldWhatTheLastOneHasRead(t *testing.T) {
	const p = "api.xml"
	for name, test := range map[string]struct {
		hint      Hinted
		isOffered bool
	}{
		"after a scan":  {Hinted{Paths: []manifest.Path{p}}, true},
		"after a write": {Hinted{Paths: []manifest.Path{p}, Written: []manifest.Path{p}, Witnessed: true}, false},
	} {
		b := newBulk(State{SameBoot: true})
		b.run(Committed{View: b.view, Jump: true}, Scanned{})
		b.loop.Handle(b.now, Hinted{Paths: []manifest.Path{p}})
		b.loop.Handle(b.now, test.hint) // during the look

		var looks []LookAt
		for _, effect := range b.loop.Handle(b.now, Looked{Observations: []Observation{b.look(p)}}) {
			if look, ok := effect.(Look); ok {
				looks = append(looks, look.Paths...)
			}
		}
		if len(looks) != 1 || (looks[0].Read != nil) != test.isOffered {
			t.Errorf("%s: the next looks are %+v", name, looks)
		}
	}
}
