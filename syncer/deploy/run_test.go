package deploy

import (
	"context"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/operation"
)

// restarted is the gate and the tree of a daemon that starts with a saved record. The deployment has changed the file a.
type restarted struct {
	Gate
	Tree
	operation.Admitter
	newest *manifest.Manifest
	dir    string

	mu     sync.Mutex
	record *Record
	calls  []string
}

func (n *restarted) note(call string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.calls = append(n.calls, call)
}

func (n *restarted) Deployment() *Record {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.record
}

func (n *restarted) SaveDeployment(r *Record) error {
	if r == nil {
		n.note("release")
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.record = r
	return nil
}

func (n *restarted) DeploymentViews() (base, newest manifest.View, ok bool) {
	return manifest.View{Revision: 1, Manifest: tree(1, "a=1")}, manifest.View{Revision: 2, Manifest: n.newest}, true
}

func (n *restarted) Edits(context.Context, manifest.View) ([]Edit, error) {
	if slices.Contains(n.calls, "put back") {
		return nil, nil
	}
	return []Edit{{Path: "a", Disk: entry("2")}}, nil
}

func (n *restarted) HasCopies(map[manifest.Path]Edit) bool         { return true }
func (n *restarted) CaughtUp() bool                                { return true }
func (n *restarted) Sees(context.Context, manifest.Revision) bool  { return true }
func (n *restarted) RequireRoot(context.Context, bool, bool) error { return nil }
func (n *restarted) SharedWith(context.Context) string             { return "" }
func (n *restarted) Opening() Opening                              { return Opening{Path: n.dir, Gate: n, Tree: n} }
func (n *restarted) Generation() (uint64, error)                   { return 1, nil }
func (n *restarted) Resume(context.Context) error                  { n.note("resume"); return nil }

func (n *restarted) PutBack(context.Context, []manifest.Path) error { n.note("put back"); return nil }

// A daemon that starts in any phase releases the hold only if the log has the changes, or the tree is put back.
func TestRunAfterRestart(t *testing.T) {
	committed, aborted := []string{"release", "resume"}, []string{"put back", "release", "resume"}
	later := time.Now().Add(time.Hour)
	for _, tt := range []struct {
		name   string
		record Record
		newest string
		want   []string
	}{
		{"over its time", Record{Phase: Open}, "a=1", aborted},
		{"its programs have ended", Record{Phase: Open, Attached: true, Deadline: later}, "a=1", aborted},
		{"another directory", Record{Phase: Open, Deadline: later, Generation: 2}, "a=1", aborted},
		{"the proposal was lost", Record{Phase: Committing}, "a=1", aborted},
		{"the answer was lost", Record{Phase: Committing}, "a=2", committed},
		{"committed", Record{Phase: Committed, Revision: 2}, "a=2", committed},
		{"aborting", Record{Phase: Aborting}, "a=1", aborted},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tt.record.ID = "d-1"
			n := &restarted{record: &tt.record, newest: tree(2, tt.newest), dir: t.TempDir()}
			d := New(Config{LockFile: filepath.Join(n.dir, "lock"), Owner: n, Logger: slog.New(slog.DiscardHandler)})
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			var running sync.WaitGroup
			running.Go(func() { d.Run(ctx) })
			_, err := d.awaitEnd(ctx, "d-1")
			cancel()
			running.Wait()
			if err != nil || !slices.Equal(n.calls, tt.want) {
				t.Errorf("got %q, %v; want %q", n.calls, err, tt.want)
			}
		})
	}
}
