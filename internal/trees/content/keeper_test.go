package content

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/internal/base/work"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// fakeCluster stands in for all that the keeper uses: the log, the blob store and the other nodes.
type fakeCluster struct {
	mu      sync.Mutex
	news    chan struct{}
	commits []manifest.Commit
	view    *manifest.Manifest
	oldest  manifest.Revision
	here    map[manifest.Digest]bool
	there   map[manifest.Digest]bool
	asked   [][]manifest.BlobRef
	bases   []manifest.Bases         // one for each element of asked
	busy    map[manifest.Digest]bool // another part of the node fetches it
	flushed int
	full    bool // the disk has no room for more content
}

func newFakeCluster() *fakeCluster {
	return &fakeCluster{
		news: make(chan struct{}, 1), view: manifest.New(), oldest: 1,
		here: map[manifest.Digest]bool{}, there: map[manifest.Digest]bool{}, busy: map[manifest.Digest]bool{},
	}
}

func (l *fakeCluster) Watch() (<-chan struct{}, func()) { return l.news, func() {} }
func (l *fakeCluster) Trees() []machine.TreeInfo        { return []machine.TreeInfo{{Name: "server"}} }

func (l *fakeCluster) Revision() manifest.Revision {
	l.mu.Lock()
	defer l.mu.Unlock()
	return manifest.Revision(len(l.commits))
}

func (l *fakeCluster) Oldest() manifest.Revision {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.oldest
}

func (l *fakeCluster) View(string) (manifest.View, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return manifest.View{Manifest: l.view.Clone()}, true
}

func (l *fakeCluster) History(_ string, from manifest.Revision, limit int) (out []manifest.Commit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if from == 0 {
		from = manifest.Revision(len(l.commits))
	}
	for r := from; r >= l.oldest && len(out) < limit; r-- {
		out = append(out, l.commits[r-1])
	}
	return out
}

func (l *fakeCluster) Has(d manifest.Digest) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.here[d]
}

func (l *fakeCluster) Flush() error {
	l.do(func() { l.flushed++ })
	return nil
}

// do calls what under the lock.
func (l *fakeCluster) do(what func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	what()
}

// calls returns how often the keeper has fetched something.
func (l *fakeCluster) calls() (n int) {
	l.do(func() { n = len(l.asked) })
	return n
}

func (l *fakeCluster) fetch(
	_ context.Context, refs []manifest.BlobRef, bases manifest.Bases, done func(manifest.Digest, error),
) (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.asked = append(l.asked, append([]manifest.BlobRef(nil), refs...))
	l.bases = append(l.bases, bases)
	for _, r := range refs {
		if !l.there[r.Digest] {
			err = errors.New("nobody has it")
			done(r.Digest, err)
			continue
		}
		if l.full {
			err = &blob.RoomError{}
			done(r.Digest, err)
			continue
		}
		l.here[r.Digest] = true
		done(r.Digest, nil)
	}
	return err
}

func (l *fakeCluster) coming(d manifest.Digest) (busy bool) {
	l.do(func() { busy = l.busy[d] })
	return busy
}

// commit writes new content to a path. The old content stays in the history.
func (l *fakeCluster) commit(path, content string, everywhere bool) manifest.Digest {
	d := manifest.DigestOf([]byte(content))
	e := manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: int64(len(content)), Digest: d}
	l.mu.Lock()
	rev := manifest.Revision(len(l.commits) + 1)
	old, _ := l.view.Get(manifest.Path(path))
	l.view.Set(manifest.Path(path), manifest.Node{Entry: e, Revision: rev})
	l.commits = append(l.commits, manifest.Commit{Revision: rev, Tree: "server", Changes: []manifest.Committed{{Path: manifest.Path(path), Old: old, New: e}}})
	l.there[d], l.here[d] = true, everywhere
	l.mu.Unlock()
	select {
	case l.news <- struct{}{}:
	default:
	}
	return d
}

func keep(t *testing.T, l *fakeCluster) *Keeper {
	k := &Keeper{Log: l, Blobs: l, Fetch: l.fetch, Coming: l.coming, Logger: slog.New(slog.DiscardHandler)}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); _ = k.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-done })
	return k
}

func TestPromise_NoLoss_KeeperBringsManifestAndHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newFakeCluster()
		for _, text := range []string{"one", "two", "three"} {
			l.commit("a.xml", text, false) // two of them only in the history
		}
		k := keep(t, l)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if k.CompleteTo() != 0 {
			t.Fatal("complete before anything came")
		}
		if err := k.WaitFor(ctx, 3); err != nil {
			t.Fatal(err)
		}
		l.do(func() {
			if len(l.asked) != 1 || len(l.asked[0]) != 3 || l.flushed == 0 || k.missing.Load() != 0 {
				t.Errorf("asked %v, flushed %d, missing %d", l.asked, l.flushed, k.missing.Load())
			}
		})
		// The keeper does not fetch content that the author has pushed, or that is being fetched
		// already.
		l.commit("b.xml", "pushed", true)
		d := l.commit("c.xml", "by the tree", false)
		l.do(func() { l.busy[d] = true })
		time.Sleep(5 * time.Second)
		if l.calls() != 1 || k.CompleteTo() != 4 || k.missing.Load() != 1 { // under load the newest is always on its way
			t.Errorf("fetched %d times, content %d, missing %d", l.calls(), k.CompleteTo(), k.missing.Load())
		}
		l.do(func() { l.here[d] = true })
		if err := k.WaitFor(ctx, 5); err != nil {
			t.Fatal(err)
		}
		if l.calls() != 1 {
			t.Error("fetched what came by itself")
		}
	})
}

// The keeper names a base for each blob, so that only the difference is sent. That is the version
// before, if this node has it. Otherwise it is the version after, which is fetched first.
func TestKeeperSkipsWhatATreeHasFetchedMeanwhile(t *testing.T) {
	l := newFakeCluster()
	for i := range manyMissing {
		l.commit(strconv.Itoa(i), strconv.Itoa(i), false)
	}
	k := &Keeper{Log: l, Blobs: l, Fetch: l.fetch, Coming: l.coming, Logger: slog.New(slog.DiscardHandler)}
	missing, _ := k.lacks(l.Revision(), true)
	overdue, _ := k.overdue(missing, map[manifest.Digest]time.Time{})
	if len(overdue) != manyMissing {
		t.Fatalf("%d of %d blobs are fetched without a grace period", len(overdue), manyMissing)
	}
	l.here[overdue[1].Digest], l.busy[overdue[maxFetchBlobs+5].Digest] = true, true
	if got, _, err := k.bring(t.Context(), overdue); got != manyMissing || err != nil {
		t.Fatalf("%d blobs, %v", got, err)
	}
	asked := 0
	for _, batch := range l.asked {
		if asked += len(batch); len(batch) > maxFetchBlobs {
			t.Errorf("one fetch has %d blobs", len(batch))
		}
	}
	if asked != manyMissing-2 {
		t.Errorf("%d blobs were asked for, want %d", asked, manyMissing-2)
	}
}

func TestKeeperNamesTheBases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newFakeCluster()
		first := l.commit("a", "first", false)
		second := l.commit("a", "second", true)
		third := l.commit("a", "third", false)
		fourth := l.commit("a", "fourth", false)
		fifth := l.commit("a", "fifth", false)
		l.commit("b", "alone", false)
		keep(t, l)
		time.Sleep(5 * time.Second)
		l.do(func() {
			want := manifest.Bases{first: second, third: second, fourth: fifth}
			if len(l.bases) != 1 || !maps.Equal(l.bases[0], want) {
				t.Errorf("%v, want %v", l.bases, want)
			}
		})
	})
}

// The keeper asks for a missing blob until a node has it or the history is trimmed. A blob that is
// lost later is found and fetched by the slow round.
func TestKeeperGoesOnUntilItIsThereOrTrimmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newFakeCluster()
		gone := l.commit("a.xml", "gone", false)
		l.there[gone] = false
		l.commit("a.xml", "new", false)
		k := keep(t, l)
		time.Sleep(2 * time.Minute)
		if k.CompleteTo() != 0 || k.missing.Load() != 1 || l.calls() < 4 {
			t.Fatalf("content %d, missing %d, asked %d times", k.CompleteTo(), k.missing.Load(), l.calls())
		}
		l.do(func() { l.oldest = 3 }) // beyond both revisions: the history is trimmed
		time.Sleep(time.Minute)
		if k.CompleteTo() != 2 || k.missing.Load() != 0 {
			t.Fatalf("content %d, missing %d after the history let go", k.CompleteTo(), k.missing.Load())
		}
		asked := l.calls()
		lost := manifest.DigestOf([]byte("new"))
		l.do(func() { l.here[lost] = false })
		time.Sleep(fullCheckInterval + time.Minute)
		if !l.Has(lost) || l.calls() != asked+1 {
			t.Errorf("a lost blob was not brought back: asked %d times more", l.calls()-asked)
		}
	})
}

// Lacking names a blob that no node has, with its path, until it has arrived.
func TestKeeperNamesWhatNobodyHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newFakeCluster()
		gone := l.commit("conf/a\n.xml", "gone", false)
		l.there[gone] = false
		k := keep(t, l)
		if time.Sleep(10 * time.Second); k.CompleteTo() != 0 {
			t.Fatal("complete without it")
		}
		want := []string{"blob " + gone.Short() + " of server: conf/a\ufffd.xml (revision 1, current)"}
		if got := k.Lacking(); !slices.Equal(got, want) {
			t.Errorf("lacks %q, want %q", got, want)
		}
		l.do(func() { l.there[gone] = true })
		if time.Sleep(time.Minute); k.CompleteTo() != 1 || len(k.Lacking()) > 0 {
			t.Errorf("content %d, lacks %q", k.CompleteTo(), k.Lacking())
		}
	})
}

// Content that other nodes have, but that does not fit on this disk, is not reported as lacking.
func TestKeeperWithoutRoomNamesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newFakeCluster()
		l.full = true
		l.commit("conf/a.xml", "a", false)
		k := keep(t, l)
		if time.Sleep(10 * time.Second); k.missing.Load() != 1 || len(k.Lacking()) > 0 {
			t.Errorf("missing %d, lacks %q", k.missing.Load(), k.Lacking())
		}
		l.do(func() { l.full = false })
		if time.Sleep(time.Minute); k.CompleteTo() != 1 {
			t.Errorf("content %d once there is room", k.CompleteTo())
		}
	})
}

func TestProgressCountsPartsOfBlobsAndOtherFetches(t *testing.T) {
	l, parts := newFakeCluster(), map[manifest.Digest]float64{}
	k := &Keeper{Blobs: l, Received: func(d manifest.Digest) float64 { return parts[d] }}
	refs := []manifest.BlobRef{{Digest: manifest.Digest{1}, Size: 100}, {Digest: manifest.Digest{2}, Size: 1000}}
	ctx, end := new(work.Board).Begin(t.Context(), Fetching, "")
	defer end()
	k.measure(ctx, refs)
	l.here[refs[0].Digest], parts[refs[1].Digest] = true, 0.25
	k.measure(ctx, refs)
	if s := work.Of(ctx); s.Done != (work.Amount{Items: 1, Bytes: 350}) || s.Total != (work.Amount{Items: 2, Bytes: 1100}) {
		t.Errorf("%+v of %+v", s.Done, s.Total)
	}
}
