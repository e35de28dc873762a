package worktree

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

func TestARefusalNeedsEvidence(t *testing.T) {
	const (
		v1      = `<api xmlns:m="urn:1" xmlns:unused="urn:0" xpath="m:a"/>`
		printed = `<api xpath="m:a" xmlns:m="urn:1"></api>`
		v2      = `<api xmlns:m="urn:2" xmlns:unused="urn:0" xpath="m:a"/>`
	)
	renamed := func(b *directory, _ *loop.Ancestor) {
		must(t, os.Rename(filepath.Join(b.root, "a.xml"), filepath.Join(b.root, "a.xml.back")))
	}
	copied := func(b *directory, _ *loop.Ancestor) { b.write("a.xml.back", v2) }
	before := func(b *directory, was *loop.Ancestor) {
		copied(b, was)
		was.Stamp.CTime = time.Now().Add(time.Second).UnixNano()
	}
	other := func(b *directory, _ *loop.Ancestor) { b.write("a.xml.back", v1) }
	nothing := func(*directory, *loop.Ancestor) {}
	for name, c := range map[string]struct {
		evidence Evidence
		backup   func(*directory, *loop.Ancestor)
		text     string
		want     loop.Refusal
	}{
		"manager, undone edit":              {EvidenceBackup, nothing, v1, 0},
		"manager, undone and printed":       {EvidenceBackup, nothing, printed, 0},
		"manager, renamed":                  {EvidenceBackup, renamed, printed, loop.BackedUp},
		"manager, renamed after a rewrite":  {EvidenceBackup, copied, printed, loop.BackedUp},
		"manager, backup of an earlier try": {EvidenceBackup, before, v1, 0},
		"manager, backup of other content":  {EvidenceBackup, other, v1, 0},
		"manager, renamed and corrected":    {EvidenceBackup, renamed, `<api xmlns:m="urn:3" xpath="m:a"/>`, 0},
		"worker, same bytes":                {EvidenceContent, nothing, v1, loop.WrittenBack},
		"worker, printed":                   {EvidenceContent, nothing, printed, loop.WrittenBack},
		"worker, formatted":                 {EvidenceContent, nothing, v2 + "\n", 0},
		"unknown, same bytes":               {EvidenceUnknown, nothing, v1, loop.SetBack},
		"unknown, printed":                  {EvidenceUnknown, nothing, printed, loop.Reprinted},
	} {
		b, tree, root := restedFile(t)
		first, err := tree.cfg.Blobs.Put(strings.NewReader(v1))
		must(t, err)
		tree.cfg.Evidence = c.evidence
		tree.cfg.Earlier = func(manifest.Path) []manifest.Entry {
			return []manifest.Entry{{Kind: manifest.File, Size: first.Size, Digest: first.Digest}}
		}
		b.write("a.xml", v2)
		obs, _ := tree.Look(t.Context(), root, loop.LookAt{Path: "a.xml"}, false, tree.cfg.Blobs)
		was := loop.Ancestor{Entry: obs.Entry, Stamp: obs.Stamp}
		b.tick("a.xml")
		c.backup(b, &was)
		b.write("a.xml", c.text)
		obs, _ = tree.Look(t.Context(), root, loop.LookAt{Path: "a.xml", Was: was}, false, tree.cfg.Blobs)
		if obs.Result != loop.Seen || obs.Refusal != c.want {
			t.Errorf("%s: result %d, refusal %d; want refusal %d", name, obs.Result, obs.Refusal, c.want)
		}
	}
}
