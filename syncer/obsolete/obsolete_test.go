package obsolete

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/manifest"
)

const travelTime = time.Minute

func file(name string, size int64) manifest.Entry {
	return manifest.Entry{Kind: manifest.File, Digest: manifest.DigestOf([]byte(name)), Size: size}
}

// slowLink has one tree, and needs travelTime for each fetch.
type slowLink struct {
	guard Guard
	mu    sync.Mutex
	view  manifest.View
}

func (l *slowLink) commit(files map[manifest.Path]manifest.Entry) {
	m := manifest.New()
	for p, e := range files {
		m.Set(p, manifest.Node{Entry: e})
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	l.view = manifest.View{Tree: "files", Revision: l.view.Revision + 1, Manifest: m}
}

// fetch fetches some files while the tree changes, and reports for each whether it has arrived.
func (l *slowLink) fetch(t *testing.T, later map[manifest.Path]manifest.Entry, files ...manifest.Entry) map[manifest.Digest]bool {
	t.Helper()
	carry := func(ctx context.Context, blobs []manifest.BlobRef, _ manifest.Bases, done func(manifest.Digest, error)) error {
		err := await.For(ctx, travelTime)
		for _, ref := range blobs {
			done(ref.Digest, err)
		}
		return err
	}
	trees := Of(func() (manifest.View, bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.view, true
	})

	var blobs []manifest.BlobRef
	for _, e := range files {
		blobs = append(blobs, e.Blob())
	}
	time.AfterFunc(time.Second, func() { l.commit(later) })

	arrived, lacks := map[manifest.Digest]bool{}, false
	err := l.guard.Wrap(carry, trees)(t.Context(), blobs, nil, func(d manifest.Digest, err error) {
		if _, again := arrived[d]; again || err != nil && !Is(err) {
			t.Errorf("a second or a wrong answer: %v", err)
		}
		arrived[d], lacks = err == nil, lacks || err != nil
	})
	if Is(err) != lacks || len(arrived) != len(files) {
		t.Errorf("the fetch ends with %v after %v", err, arrived)
	}
	return arrived
}

func TestOnlyUnneededContentIsGivenUp(t *testing.T) {
	type tree = map[manifest.Path]manifest.Entry
	big, other, small := file("big", MinBytes), file("other", MinBytes), file("small", 1)
	for name, c := range map[string]struct {
		before, later tree
		arrives       bool
	}{
		"deleted":           {tree{"a": big, "b": other}, tree{"b": other}, false},
		"replaced":          {tree{"a": big, "b": other}, tree{"a": small, "b": other}, false},
		"renamed":           {tree{"a": big, "b": other}, tree{"c": big, "b": other}, true},
		"a copy is deleted": {tree{"a": big, "c": big, "b": other}, tree{"c": big, "b": other}, true},
		"an old version":    {tree{"a": small, "b": other}, tree{"b": other}, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var l slowLink
				l.commit(c.before)
				if arrived := l.fetch(t, c.later, big, other); arrived[big.Digest] != c.arrives || !arrived[other.Digest] {
					t.Errorf("the file has arrived: %t; the one beside it: %t", arrived[big.Digest], arrived[other.Digest])
				}
			})
		})
	}
}

func TestAFileThatKeepsChangingArrives(t *testing.T) {
	samePath := func(int) manifest.Path { return "shop.car" }
	for name, c := range map[string]struct {
		path   func(version int) manifest.Path
		beside []manifest.Entry
	}{
		"at one path":         {path: samePath},
		"under new names":     {path: func(version int) manifest.Path { return manifest.Path(fmt.Sprintf("shop_%d.car", version)) }},
		"beside another file": {path: samePath, beside: []manifest.Entry{file("small", 1)}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var l slowLink
				version := file("first", MinBytes)
				l.commit(map[manifest.Path]manifest.Entry{c.path(0): version})

				for round := range maxReplaced + 2 {
					next := file(version.Digest.String(), MinBytes)
					later := map[manifest.Path]manifest.Entry{c.path(round + 1): next}
					arrived := l.fetch(t, later, append(c.beside, version)...)
					if want := round == maxReplaced; arrived[version.Digest] != want {
						t.Errorf("version %d has arrived: %t", round, !want)
					}
					version = next
				}
			})
		})
	}
}

func TestEachDeletionEndsItsTransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l slowLink
		big := file("big", MinBytes)
		for round := range maxReplaced + 1 {
			l.commit(map[manifest.Path]manifest.Entry{"a": big})
			if l.fetch(t, nil, big)[big.Digest] {
				t.Errorf("the deleted file has arrived in round %d", round)
			}
		}
	})
}
