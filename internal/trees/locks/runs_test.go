package locks

import (
	"context"
	"testing"

	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

type fakeLog struct {
	Log
	locks   []*pb.Lock
	commit  manifest.Commit
	format  uint32
	trimmed bool
}

func (l fakeLog) Locks() []*pb.Lock           { return l.locks }
func (l fakeLog) Format() uint32              { return l.format }
func (fakeLog) Revision() manifest.Revision   { return 1 }
func (fakeLog) Barrier(context.Context) error { return nil }
func (l fakeLog) Since(string, manifest.Revision) ([]manifest.Commit, bool) {
	return []manifest.Commit{l.commit}, !l.trimmed
}

func TestWhichEditsAreLate(t *testing.T) {
	own := &pb.Lock{Name: "job", Holder: "own"}
	under := func(lock, holder string, p manifest.Path) manifest.Commit {
		return manifest.Commit{Locks: map[string]string{lock: holder}, Changes: []manifest.Committed{{Path: p}}}
	}
	changed := manifest.Node{Entry: manifest.Entry{Kind: manifest.File}, Revision: 2, Author: "other"}
	for name, c := range map[string]struct {
		log       fakeLog
		committed manifest.Node
		want      string
	}{
		"changed by a later holder":  {fakeLog{format: 8, commit: under("job", "later", "count")}, changed, "job"},
		"deleted by a later holder":  {fakeLog{format: 8, commit: under("job", "later", "count")}, manifest.Node{}, "job"},
		"changed by the run itself":  {fakeLog{format: 8, commit: under("job", "own", "count")}, changed, ""},
		"changed under another lock": {fakeLog{format: 8, commit: under("cron", "later", "count")}, changed, ""},
		"another path":               {fakeLog{format: 8, commit: under("job", "later", "list")}, changed, ""},
		"trimmed history":            {fakeLog{format: 8, trimmed: true}, changed, "job"},
		"format 7":                   {fakeLog{format: 7}, changed, "job"},
		"format 7, new file":         {fakeLog{format: 7}, manifest.Node{}, ""},
		"format 7, still held":       {fakeLog{format: 7, locks: []*pb.Lock{own}}, changed, ""},
	} {
		before := &Runs{DataDir: t.TempDir(), Log: c.log}
		if err := before.Answered(t.Context(), &pb.PutLock{Lock: own}, own); err != nil {
			t.Fatal(err)
		}
		restarted := &Runs{DataDir: before.DataDir, Self: "self", Log: c.log}
		restarted.Load()
		if got := restarted.LostLock("files", "count", c.committed); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
