package release

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/kinds/wso2"
	"github.com/gatesync/gatesync/manifest"
)

func TestTheWorkOfACheckDependsOnTheChange(t *testing.T) {
	const own, users = "/missing/gatesync probe synapse {dir}", `sh -c 'echo "$GATESYNC_CHANGED"'`
	for _, files := range []int{3, 300} {
		for _, hook := range []string{own, users} {
			log, opened := newLog(), 0
			ignore, err := manifest.NewIgnore("wso2", nil)
			if err != nil {
				t.Fatal(err)
			}
			j := newJudge(Config{
				Path: t.TempDir(), Copy: filepath.Join(t.TempDir(), "synapse-configs"),
				Hooks: config.Hooks{Check: hook, Timeout: config.Duration(time.Minute)},
				Has:   log.has, Ignore: ignore, Logger: slog.New(slog.DiscardHandler),
				Content: func(d manifest.Digest) (io.ReadCloser, error) { opened++; return log.open(d) },
			})
			t.Cleanup(j.close)
			now := manifest.New()
			try := func(changes ...manifest.Change) Outcome {
				t.Helper()
				from := now
				now, opened = changed(from, changes), 0
				o, err := j.try(t.Context(), from, now, nil)
				if err != nil {
					t.Fatal(err)
				}
				return o
			}
			var all []manifest.Change
			for i := range files {
				all = append(all, log.edit(manifest.Path(fmt.Sprint(i, ".xml")), fmt.Sprintf("<api%d/>", i)))
			}
			try(all...)
			// A user's check has the file copied, and searched for absolute paths.
			if o := try(log.edit("1.xml", "<new/>")); !o.OK || opened < 1 || opened > 2 || hook == users && o.Output != "1.xml" {
				t.Errorf("%s with %d files: %d were read: %+v", hook, files, opened, o)
			}
			if o := try(manifest.Change{Path: "1.xml"}, log.edit("moved.xml", "<new/>")); !o.OK || opened > 0 {
				t.Errorf("a move: %d files were read: %+v", opened, o)
			}
			if hook == users {
				continue
			}
			if o := try(log.edit("2.xml", "<cut")); o.OK || !strings.HasPrefix(o.Output, "2.xml: ") {
				t.Errorf("a broken file: %+v", o)
			}
			if _, err := os.Stat(j.cfg.Copy); err == nil {
				t.Error("the tree was copied")
			}
		}
	}
}

func TestReferencesFollowAMovedFile(t *testing.T) {
	const site = "include /etc/gateway/common;"
	log, r := newLog(), references{path: "/etc/gateway"}
	for _, p := range []manifest.Path{"b", "a", "c"} {
		r.update(changed(nil, []manifest.Change{log.edit(p, site)}), log.open)
		if got := r.firstToTree(); got != p {
			t.Errorf("%q names the tree, want %q", got, p)
		}
	}
}

func TestCommittedXMLBlocksNoNode(t *testing.T) {
	const dir, undeclared = "userstores", "<p:a/>" // earlier versions pass it
	log, ignore := newLog(), new(manifest.Ignore)
	j := newJudge(Config{
		Path: t.TempDir(), Copy: filepath.Join(t.TempDir(), dir), Hooks: config.Hooks{Check: "gatesync probe synapse {dir}"},
		Has: log.has, Content: log.open, Ignore: ignore,
	})
	t.Cleanup(j.close)
	with := func(m *manifest.Manifest, p manifest.Path, text string, rev manifest.Revision) *manifest.Manifest {
		m = m.Clone()
		m.Set(p, manifest.Node{Entry: log.edit(p, text).New, Revision: rev})
		return m
	}
	empty := manifest.New()
	good := with(empty, "a.xml", "<a/>", 1)
	bad, edited := with(good, "b.xml", undeclared, 2), with(good, "b.xml", undeclared, 0)
	for name, c := range map[string]struct {
		from, to *manifest.Manifest
		ok       bool
	}{
		"a joiner":             {empty, with(bad, "c.xml", "<cut", 3), true},
		"a node that was away": {good, bad, true},
		"another edit":         {good, with(bad, "c.xml", "<c/>", 0), true},
		"a bad edit":           {good, edited, false},
		"a bad first import":   {empty, with(empty, "b.xml", undeclared, 0), false},
		"a cut-off revision":   {good, with(good, "a.xml", "<cut", 2), false},
	} {
		if o, err := j.try(t.Context(), c.from, c.to, nil); err != nil || o.OK != c.ok {
			t.Errorf("%s: %+v, %v", name, o, err)
		}
	}
	if err := errors.Join(os.Mkdir(j.cfg.Copy, 0o755), os.WriteFile(j.cfg.Copy+"/b.xml", []byte(undeclared), 0o644)); err != nil {
		t.Fatal(err)
	}
	for to, ok := range map[*manifest.Manifest]bool{bad: true, edited: false} {
		if err := wso2.ProbeSynapseIn([]string{proposedPaths(good, to)}, j.cfg.Copy); (err == nil) != ok {
			t.Errorf("the probe in a script: %v, want a pass: %t", err, ok)
		}
	}
}
