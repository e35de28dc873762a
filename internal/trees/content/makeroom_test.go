package content

import (
	"bytes"
	"context"
	"log/slog"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestChooseOldestAndLargestFirst(t *testing.T) {
	version := func(size int64, replaced manifest.Revision) oldVersion {
		return oldVersion{blob: manifest.BlobRef{Size: size}, replaced: replaced}
	}
	small, bigOld, bigNew := version(10, 1), version(1000, 50), version(1000, 90)
	all := []oldVersion{small, bigNew, bigOld} // together 2,010
	for _, c := range []struct {
		short blob.Shortage
		want  []oldVersion
	}{
		{blob.Shortage{}, nil},
		{blob.Shortage{Usual: 1, Large: 1}, []oldVersion{bigOld}},
		{blob.Shortage{Usual: 1, Large: 1001}, []oldVersion{bigOld, bigNew}},
		{blob.Shortage{Usual: 1, Large: 2010}, []oldVersion{bigOld, bigNew, small}},
		// 2,011 can never be freed, so only Usual counts.
		{blob.Shortage{Usual: 1, Large: 2011}, []oldVersion{bigOld}},
		{blob.Shortage{Usual: 9999, Large: 9999}, []oldVersion{bigOld, bigNew, small}},
	} {
		if got := choose(slices.Clone(all), 100, c.short); !slices.Equal(got, c.want) {
			t.Errorf("%+v: %v, want %v", c.short, got, c.want)
		}
	}
}

// historyCluster adds the methods of the log that only Cleanup calls.
type historyCluster struct{ *fakeCluster }

func (historyCluster) Members() []cluster.Member      { return nil }
func (historyCluster) Leader() (cluster.NodeID, bool) { return "", false }
func (historyCluster) CaughtUp() bool                 { return true }
func (historyCluster) Quorum() bool                   { return true }
func (historyCluster) Do(context.Context, *pb.Command) (*pb.Outcome, error) {
	panic("nothing is proposed")
}

// A file is saved three times. The cleanup drops old versions, but not one that is being proposed
// again, and never the newest one.
func TestMakeRoomDropsOldVersions(t *testing.T) {
	dir := t.TempDir()
	store, err := blob.Open(dir, blob.Options{SmallLimit: 10})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	synctest.Test(t, func(t *testing.T) {
		dropped, err := OpenDropped(filepath.Join(dir, "dropped.json"))
		if err != nil {
			t.Fatal(err)
		}
		l := historyCluster{newFakeCluster()}
		j := &Cleanup{Log: l, Blobs: NewStore(store, dropped), Trees: trees.NewSet(nil, nil), Logger: slog.New(slog.DiscardHandler)}
		var refs []manifest.BlobRef
		put := func(i int) {
			ref, err := j.Blobs.Put(bytes.NewReader(bytes.Repeat([]byte{byte(i)}, 1000)))
			if err != nil {
				t.Fatal(err)
			}
			refs = append(refs, ref)
		}
		for i := range 3 {
			put(i)
			l.save("big", refs[i])
		}
		if err := store.Flush(); err != nil {
			t.Fatal(err)
		}
		everything := blob.Shortage{Usual: 1 << 40, Large: 1 << 40}
		if n, left, err := j.dropFor(everything); n != 0 || !left || err != nil {
			t.Errorf("dropped %d versions that were stored just now, left %v: %v", n, left, err)
		}
		time.Sleep(minEvictionAge + 2*time.Second)
		put(0) // the first version comes back, and is not committed yet
		if n, left, err := j.dropFor(everything); n != 1 || !left || err != nil {
			t.Errorf("dropped %d versions, left %v: %v", n, left, err)
		}
		if err := j.collect(t.Context()); err != nil {
			t.Fatal(err)
		}
		for i, want := range []bool{true, false, true} {
			if store.Has(refs[i].Digest) != want {
				t.Errorf("version %d is here: %v", i, !want)
			}
		}
		again, err := OpenDropped(dropped.path)
		if err != nil {
			t.Fatal(err)
		}
		if n, size := again.Count(); n != 1 || size != 1000 || !again.Has(refs[1].Digest) {
			t.Errorf("after a restart %d versions of %d bytes are known as dropped", n, size)
		}
	})
}

// The keeper does not fetch dropped versions again, unless one becomes current.
func TestKeeperLeavesDroppedVersions(t *testing.T) {
	l := newFakeCluster()
	old, now := manifest.BlobRef{Digest: manifest.DigestOf([]byte("old")), Size: 3}, manifest.BlobRef{Digest: manifest.DigestOf([]byte("now")), Size: 3}
	l.save("f", old)
	l.save("f", now)
	dropped, err := OpenDropped(filepath.Join(t.TempDir(), "dropped.json"))
	if err != nil {
		t.Fatal(err)
	}
	dropped.add(old)
	k := &Keeper{Log: l, Blobs: l, Dropped: dropped}
	missing, _ := k.lacks(2, true)
	if !slices.Equal(missing, []manifest.BlobRef{now}) {
		t.Errorf("%v are missing", missing)
	}
	l.save("f", old) // it is current again
	if missing, _ = k.lacks(3, true); len(missing) != 2 {
		t.Errorf("%v are missing", missing)
	}
}

// save commits a new version of a file.
func (l *fakeCluster) save(p manifest.Path, ref manifest.BlobRef) {
	l.do(func() {
		was, _ := l.view.Get(p)
		rev := manifest.Revision(len(l.commits) + 1)
		e := manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: ref.Size, Digest: ref.Digest}
		l.view.Set(p, manifest.Node{Entry: e, Revision: rev})
		l.commits = append(l.commits, manifest.Commit{Revision: rev, Tree: "server", Changes: []manifest.Committed{{Path: p, Old: was, New: e}}})
	})
}
