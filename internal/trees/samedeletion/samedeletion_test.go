package samedeletion

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/loop"
)

func deleted(name string, sets ...[]Key) Copy {
	c := Copy{Name: name}
	for _, keys := range sets {
		c.Sets = append(c.Sets, NewSet(keys))
	}
	return c
}

func TestAgreed(t *testing.T) {
	own := []Key{1, 2, 3}
	a, silent := deleted("a", own), Copy{Name: "z"}
	for name, c := range map[string]struct {
		copies []Copy
		want   string
	}{
		"a single node":      {[]Copy{a}, "[] []"},
		"one mount":          {[]Copy{deleted("a", own, own, own)}, "[] []"},
		"a mount and a disk": {[]Copy{deleted("a", own, own), silent}, "[] []"},
		"two of two":         {[]Copy{a, deleted("b", own)}, "[0 1 2] [a b]"},
		"two of three":       {[]Copy{a, silent, deleted("b", own)}, "[0 1 2] [a b]"},
		"two of four":        {[]Copy{a, silent, silent, deleted("b", own)}, "[] []"},
		"overlap":            {[]Copy{a, deleted("b", []Key{2, 9}), deleted("c", []Key{9})}, "[1] [a b]"},
		"different partners": {[]Copy{a, deleted("b", []Key{1}), deleted("c", []Key{3})}, "[0 2] [a b c]"},
	} {
		if got := fmt.Sprint(Agreed(own, c.copies)); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
	if KeyOf("a", 1) == KeyOf("a", 2) {
		t.Error("the deletions of two versions are the same")
	}
}

func TestCopiesOf(t *testing.T) {
	node := func(id string, alive bool, trees ...*pb.TreeState) member {
		return member{cluster.Member{ID: cluster.NodeID(id), Name: id}, alive, &pb.NodeState{Trees: trees}}
	}
	holds := &pb.TreeState{Name: "server", Deletions: []byte("d")}
	members := []member{
		node("held", true, holds), node("mount1", true, holds), node("mount2", true, holds), node("dead", false, holds),
		node("older", true, &pb.TreeState{Name: "server", Held: 24}), node("other-tree", true, &pb.TreeState{Name: "tenants"}),
		node("hangs", true), {Member: cluster.Member{ID: "unheard", Name: "unheard"}}, {Member: cluster.Member{ID: "w", Witness: true}},
	}
	shares := cluster.Shares{
		Sightings: []cluster.MountReport{{Node: "hangs"}}, Mounts: []cluster.Mount{{ID: "m", Members: []cluster.NodeID{"mount1", "mount2"}}},
	}
	var got []string
	for _, c := range copiesOf("server", members, shares) {
		got = append(got, fmt.Sprint(c.name, ":", len(c.announcements)))
	}
	if want := []string{"held:1", "mount2:2", "dead:0", "older:0", "hangs:0", "unheard:0"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// heldTree returns a tree with gone held files of revision 1, and one other file for each revision in left.
func heldTree(gone int, left ...manifest.Revision) (loop.Status, *manifest.Manifest) {
	st := loop.Status{
		Revision: 9, Scanned: true, BeforeMissing: 5, Notes: map[manifest.Path]loop.Note{}, Noted: map[loop.Guard][]manifest.Path{},
	}
	m, file := manifest.New(), manifest.Entry{Kind: manifest.File}
	for i := range gone {
		p := manifest.Path(fmt.Sprint("gone", i))
		m.Set(p, manifest.Node{Entry: file, Revision: 1})
		st.Notes[p], st.Noted[loop.GuardMassDelete] = loop.Note{Guard: loop.GuardMassDelete, Base: 1}, append(st.Noted[loop.GuardMassDelete], p)
	}
	for i, rev := range left {
		m.Set(manifest.Path(fmt.Sprint("left", i)), manifest.Node{Entry: file, Revision: rev})
	}
	return st, m
}

func TestWhichDeletionsCount(t *testing.T) {
	begin := time.Unix(1000, 0)
	for name, c := range map[string]struct {
		left   []manifest.Revision
		change func(*loop.Status)
		after  time.Duration
		want   bool
	}{
		"one file is left":         {[]manifest.Revision{5}, nil, quietPeriod, true},
		"just held":                {[]manifest.Revision{5}, nil, time.Second, false},
		"emptied":                  {nil, nil, time.Hour, false},
		"emptied, then written to": {[]manifest.Revision{6, 7}, nil, time.Hour, false},
		"replaced":                 {[]manifest.Revision{6, 6, 6}, nil, quietPeriod, true},
		"root lost":                {[]manifest.Revision{5}, func(st *loop.Status) { st.RootLost = "unmounted" }, time.Hour, false},
		"not scanned":              {[]manifest.Revision{5}, func(st *loop.Status) { st.Scanned = false }, time.Hour, false},
		"files still vanish": {
			[]manifest.Revision{5}, func(st *loop.Status) { st.LastMissing = begin.Add(time.Second) }, quietPeriod, false,
		},
		"still looking": {[]manifest.Revision{5}, func(st *loop.Status) { st.Looking = 1 }, quietPeriod, false},
		"never at rest": {[]manifest.Revision{5}, func(st *loop.Status) { st.Looking = 1 }, busyQuietPeriod, true},
	} {
		st, committed := heldTree(30, c.left...)
		if c.change != nil {
			c.change(&st)
		}
		var o ownDeletions
		o.observe(begin, st, committed)
		o.observe(begin.Add(c.after), st, committed)
		if (len(o.paths) == 30) != c.want || (o.set != nil) != c.want {
			t.Errorf("%s: %d paths count", name, len(o.paths))
		}
	}
}

type recordedStream struct {
	grpc.ServerStream
	keys     []Key
	messages int
}

func (s *recordedStream) Send(res *pb.HeldDeletionsResponse) error {
	s.messages++
	for _, k := range res.GetKeys() {
		s.keys = append(s.keys, Key(k))
	}
	return nil
}

func TestLargeSetIsAnnouncedByItsDigestAndSentInParts(t *testing.T) {
	keys := make([]Key, 100_000)
	for i := range keys {
		keys[i] = KeyOf(manifest.Path(fmt.Sprint(i)), 1)
	}
	var w Watcher
	w.announced.Store("server", NewSet(keys))
	digest := w.Announce([]*pb.TreeState{{Name: "server"}})[0].GetDeletions()
	var stream recordedStream
	if err := w.Serve(&pb.HeldDeletionsRequest{Tree: "server", Digest: digest}, &stream); err != nil {
		t.Fatal(err)
	}
	agreed, _ := Agreed(keys, []Copy{deleted("a", keys[1:]), deleted("b", stream.keys)})
	if len(digest) != 16 || stream.messages != 4 || len(agreed) != len(keys)-1 {
		t.Errorf("a digest of %d bytes, %d messages, %d paths agreed", len(digest), stream.messages, len(agreed))
	}
	if err := w.Serve(&pb.HeldDeletionsRequest{Tree: "server", Digest: []byte("old")}, &stream); err == nil {
		t.Error("a set with another digest was sent")
	}
}
