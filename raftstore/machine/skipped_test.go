package machine

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"runtime"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/base/fatal"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

const olderCommits = 20

// longSnapshot has olderCommits more revisions than a start decodes. Each has its number as its time in seconds.
func longSnapshot(t *testing.T) []byte {
	m := founded()
	for rev := range manifest.Revision(decodedAtStart + olderCommits) {
		c := changeset(uint64(rev+1), manifest.Atomic, write("a", rev, file(fmt.Sprint(rev))))
		c.Time = int64(time.Duration(rev+1) * time.Second)
		mustCommit(t, m, c)
	}
	return snapshotOf(t, m)
}

func startedFrom(t *testing.T, snapshot []byte) *Machine {
	m := NewMachine()
	file := bytes.NewReader(snapshot)
	reopen := func() (*io.SectionReader, error) { return io.NewSectionReader(file, 0, file.Size()), nil }
	own := OwnSnapshot{ReadCloser: io.NopCloser(file), Reopen: reopen, SetAside: func(error) {}}
	if err := m.Restore(own); err != nil {
		t.Fatal(err)
	}
	return m
}

func TestSkippedCommitsAreDecodedOnlyWhenNeeded(t *testing.T) {
	snapshot := longSnapshot(t)
	tree := restored(t, snapshot).Trees()[0].Name
	since := func(after manifest.Revision) func(*Machine) string {
		return func(m *Machine) string { return fmt.Sprint(m.Since(tree, after)) }
	}
	history := func(from manifest.Revision, limit int) func(*Machine) string {
		return func(m *Machine) string { return fmt.Sprint(m.History("", from, limit)) }
	}
	times := func(second int64) func(*Machine) string {
		return func(m *Machine) string { return fmt.Sprint(m.CommitTimes(time.Unix(second, 0))) }
	}

	for name, c := range map[string]struct {
		ask     func(*Machine) string
		decodes bool
	}{
		"the newest":           {since(olderCommits), false},
		"one more":             {since(olderCommits - 1), true},
		"a page":               {history(0, decodedAtStart), false},
		"a longer page":        {history(0, decodedAtStart+1), true},
		"an old page":          {history(5, 2), true},
		"recent times":         {times(olderCommits + 1), false},
		"old times":            {times(3), true},
		"an old digest":        {func(m *Machine) string { return fmt.Sprint(m.FilesDigestAt(2)) }, true},
		"the oldest revision":  {func(m *Machine) string { return fmt.Sprint(m.Oldest()) }, false},
		"a snapshot of itself": {func(m *Machine) string { return string(snapshotOf(t, m)) }, false},
	} {
		m := startedFrom(t, snapshot)
		if c.ask(m) != c.ask(restored(t, snapshot)) {
			t.Errorf("%s: the answer differs from that of a decoded history", name)
		}
		if decoded := m.skipped.count == 0; decoded != c.decodes {
			t.Errorf("%s: decoded is %t", name, decoded)
		}
	}
}

func TestSkippedCommitsAreTrimmedLikeOthers(t *testing.T) {
	snapshot := longSnapshot(t)
	for _, below := range []uint64{5, olderCommits, olderCommits + 1, olderCommits + 7} {
		brief, whole := startedFrom(t, snapshot), restored(t, snapshot)
		for _, m := range []*Machine{brief, whole} {
			m.trimHistory(&pb.TrimHistory{Below: below})
		}

		if !reflect.DeepEqual(brief.History("", 0, 0), whole.History("", 0, 0)) || brief.Oldest() != manifest.Revision(below) {
			t.Errorf("below %d, the history begins with %d", below, brief.Oldest())
		}
	}
}

func TestASkippedCommitThatCannotBeReadEndsTheCommand(t *testing.T) {
	whole := longSnapshot(t)
	for name, replace := range map[string]func(history []keptCommit){
		"one is twice there": func(history []keptCommit) { history[3] = history[4] },
		"the last is absent": func(history []keptCommit) { history[olderCommits-1] = history[olderCommits] },
	} {
		malformed := restored(t, whole)
		replace(malformed.history)
		if err := fatalErrorOf(startedFrom(t, snapshotOf(t, malformed)).readSkipped); !errors.Is(err, ErrSnapshot) {
			t.Errorf("%s: it has ended with %v", name, err)
		}
	}
}

// fatalErrorOf returns the error with which fn would end the program through package fatal, or nil. A plain panic is not recovered.
func fatalErrorOf(fn func()) error {
	ended := make(chan error, 1)
	fatal.Handle(func(err error) {
		ended <- err
		runtime.Goexit()
	})
	defer fatal.Handle(func(error) {})

	go func() {
		fn()
		ended <- nil
	}()
	return <-ended
}
