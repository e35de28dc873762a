package deletions

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// at returns the time some seconds after the deletions began.
func at(seconds float64) time.Time {
	return time.Unix(1_700_000_000, 0).Add(time.Duration(seconds * float64(time.Second)))
}

// files returns n files whose paths and contents follow two formats.
func files(n int, path, content string, since time.Time) (out []File) {
	for i := range n {
		what := Content{manifest.File, manifest.DigestOf(fmt.Appendf(nil, content, i))}
		out = append(out, File{Path: manifest.Path(fmt.Sprintf(path, i)), Content: what, Since: since})
	}
	return out
}

func emptied(list []File) (out []File) {
	for _, f := range list {
		f.Content.Digest = manifest.DigestOf(nil)
		out = append(out, f)
	}
	return out
}

func change(stage Stage, gone, arrived, kept []File) Change {
	c := Change{WasEmptied: stage == Held && len(kept) == 0, Kept: len(kept), Present: slices.Values(slices.Concat(kept, arrived))}
	for _, f := range gone {
		c.Missing = append(c.Missing, Missing{File: f, Accepted: f.Since, Went: at(0), Stage: stage})
	}
	for _, f := range arrived {
		c.New = append(c.New, New{File: f})
	}
	return c
}

func TestJudge(t *testing.T) {
	var old time.Time
	conf, rest := files(30, "conf/%d.xml", "v1 %d", old), files(10, "rest/r%d.xml", "r %d", old)
	cars, numbered := files(30, "shop%d_1.0.car", "%d", old), files(30, "n-%d.xml", "%d", old)
	for name, c := range map[string]struct {
		stage               Stage
		gone, arrived, kept []File
		hold                bool
	}{
		"rm -rf":          {gone: conf, kept: rest, hold: true},
		"at the limit":    {gone: conf[:20], kept: rest},
		"above the limit": {gone: conf[:21], kept: rest, hold: true},
		"the only file":   {gone: conf[:1]},
		"both files":      {gone: conf[:2], hold: true},

		"a file in an emptied tree": {stage: Held, gone: conf[:5], arrived: files(1, "%d.pid", "%d", at(9)), hold: true},
		"a small release, late":     {stage: Held, gone: conf[:5], arrived: files(4, "conf/%d-v2.xml", "%d", at(9))},

		"temporary files":         {gone: files(30, "conf/%d.tmp", "%d", old), kept: rest},
		"emptied, all temporary":  {gone: files(30, "a.tmp/%d.xml", "%d", old), hold: true},
		"temporary names are new": {gone: conf, arrived: files(30, "conf.tmp/%d.xml", "v1 %d", at(0)), kept: rest, hold: true},

		"moved":                     {gone: conf, arrived: files(30, "b/m%d", "v1 %d", at(-0.1))},
		"copied, and deleted later": {gone: conf, arrived: files(30, "b/m%d", "v1 %d", at(-30))},
		"the backup is left":        {gone: conf, arrived: files(30, "conf.old/%d.xml", "v1 %d", at(-30)), hold: true},

		"replaced an hour later":  {stage: Held, gone: conf, arrived: files(30, "v2/%d.xml", "%d", at(3600)), kept: rest},
		"new files first":         {gone: conf, arrived: files(30, "v2/%d.xml", "%d", at(-1)), kept: rest},
		"new files long before":   {gone: conf, arrived: files(30, "conf/n%d.xml", "%d", at(-10)), kept: rest, hold: true},
		"numbered files before":   {gone: numbered, arrived: files(30, "n-9%d.xml", "n %d", at(-10)), kept: rest, hold: true},
		"next versions before":    {gone: cars, arrived: files(30, "shop%d_1.1.car", "n %d", at(-10)), kept: rest},
		"other CARs before":       {gone: cars, arrived: files(30, "pay%d_1.1.car", "n %d", at(-10)), kept: rest, hold: true},
		"both versions were old":  {gone: cars, kept: files(30, "shop%d_1.1.car", "n %d", old), hold: true},
		"ten similar files":       {gone: conf, arrived: files(10, "conf/n%d.xml", "%d", at(1)), kept: rest},
		"nine similar files":      {gone: conf, arrived: files(9, "conf/n%d.xml", "%d", at(1)), kept: rest, hold: true},
		"many unrelated files":    {gone: conf, arrived: files(500, "logs/%d.log", "%d", at(1)), kept: rest, hold: true},
		"only unrelated files":    {gone: conf[:5], arrived: files(50, "logs/%d.log", "%d", at(1)), hold: true},
		"another only file":       {gone: conf[:1], arrived: files(1, "logs/%d.log", "%d", at(1))},
		"empty files":             {gone: conf, arrived: emptied(files(30, "conf/n%d.xml", "%d", at(1))), kept: rest, hold: true},
		"in place of empty files": {gone: emptied(conf), arrived: files(30, "conf/n%d.xml", "%d", at(1)), kept: rest},

		"right after an import": {gone: files(30, "a%d.xml", "a%d", at(-1)), arrived: files(40, "b%d.xml", "b%d", at(-1)), hold: true},
		"import of equal files": {gone: files(30, "a%d.xml", "%d", at(-10)), arrived: files(40, "b%d.xml", "%d", at(-9.9)), hold: true},

		"conf.new":              {gone: files(30, "conf.new/%d.xml", "v2 %d", old), kept: conf},
		"conf-next by itself":   {gone: files(30, "conf-next/%d.xml", "v2 %d", at(-5)), kept: rest, hold: true},
		"conf.old":              {gone: files(30, "conf.old/%d.xml", "v0 %d", old), kept: conf},
		"old":                   {gone: files(30, "old/%d.xml", "v0 %d", old), kept: conf},
		"backup/conf":           {gone: files(30, "backup/conf/%d.xml", "v0 %d", old), kept: conf},
		"sed -i.bak":            {gone: files(30, "conf/%d.xml.bak", "v0 %d", old), kept: conf},
		"a fresh copy":          {gone: files(30, "work/%d.xml", "v1 %d", at(-5)), kept: conf},
		"conf, beside conf.old": {gone: conf, kept: files(30, "conf.old/%d.xml", "v1 %d", old), hold: true},
		"conf.old without conf": {gone: files(30, "conf.old/%d.xml", "v1 %d", old), kept: files(30, "api/%d.xml", "%d", old), hold: true},
		"another tenant":        {gone: files(30, "conf-2/%d.xml", "v1 %d", old), kept: conf, hold: true},
	} {
		if v := Judge(manifest.DefaultDeleteLimit(), change(c.stage, c.gone, c.arrived, c.kept)); v.Hold != c.hold {
			t.Errorf("%s: hold is %v with a loss of %d of %d, want %v", name, v.Hold, v.Lost, v.Size, c.hold)
		}
	}
}

func TestFilesThatWereMovedOverOthers(t *testing.T) {
	var old time.Time
	for name, c := range map[string]struct {
		goneEdited, keptEdited time.Time
		hold                   bool
	}{
		"moved":                    {keptEdited: at(0.1)},
		"two tenants, both edited": {goneEdited: at(-1), keptEdited: at(-1), hold: true},
		"edited before":            {keptEdited: at(-10), hold: true},
		"edited much later":        {keptEdited: at(60), hold: true},
	} {
		gone, kept := files(30, "a/%d.xml", "%d", old), files(30, "b/%d.xml", "%d", old)
		for i := range gone {
			gone[i].Edited, kept[i].Edited = c.goneEdited, c.keptEdited
		}
		if v := Judge(manifest.DefaultDeleteLimit(), change(Pending, gone, nil, kept)); v.Hold != c.hold {
			t.Errorf("%s: hold is %v, want %v", name, v.Hold, c.hold)
		}
	}
}

func TestATreeThatGrowsDoesNotEndAHold(t *testing.T) {
	c := change(Held, files(30, "conf/%d.xml", "%d", time.Time{}), nil, files(500, "rest/r%d.xml", "r %d", time.Time{}))
	c.MaxSize = 60
	if v := Judge(manifest.DefaultDeleteLimit(), c); !v.Hold || v.Lost != 30 || v.Size != 60 {
		t.Errorf("hold is %v with a loss of %d of %d, want a hold with 30 of 60", v.Hold, v.Lost, v.Size)
	}
}

func TestBackupStem(t *testing.T) {
	for name, want := range map[string]string{
		"conf.old": "conf", "conf-bak2": "conf", "old_conf": "conf", "conf~": "conf", "conf.d.BAK": "conf.d", "v1.old.20240131": "v1",
		"conf.2024-01-31": "conf", "v1-20240131120000": "v1", "old": "", "backup.1": "",
	} {
		if stem, ok := backupStem(name); !ok || stem != want {
			t.Errorf("%q: %q, %v; want %q", name, stem, ok, want)
		}
	}
	for _, name := range []string{"conf", "gold", "conf-2", "api-1.0.0", "20240131", "2024-01-31", "", "."} {
		if stem, ok := backupStem(name); ok {
			t.Errorf("%q counts as a backup of %q", name, stem)
		}
	}
}

func TestALinkReplacesOnlyALink(t *testing.T) {
	for kind, hold := range map[manifest.Kind]bool{manifest.File: true, manifest.Symlink: false} {
		gone, links := files(30, "conf/%d.xml", "%d", time.Time{}), files(30, "conf/n%d.xml", "to %d", at(1))
		for i := range links {
			gone[i].Content.Kind, links[i].Content.Kind = kind, manifest.Symlink
		}
		if v := Judge(manifest.DefaultDeleteLimit(), change(Pending, gone, links, files(1, "r%d", "r %d", time.Time{}))); v.Hold != hold {
			t.Errorf("in the place of a %v: hold is %v", kind, v.Hold)
		}
	}
}

func TestAnOrdinaryDeletionNeedsNoWalkOfTheTree(t *testing.T) {
	for p, want := range map[manifest.Path]bool{"api/a.xml": false, "api.old/a.xml": true, "api.new/a.xml": true} {
		walked := false
		Judge(manifest.DefaultDeleteLimit(), Change{
			Missing: []Missing{{File: File{Path: p}}}, Kept: 100,
			Present: func(func(File) bool) { walked = true }, Edited: slices.Values([]File{}),
		})
		if walked != want {
			t.Errorf("%s: walked is %t", p, walked)
		}
	}
}

func TestTheLastFewUserStoresMayGo(t *testing.T) {
	for name, c := range map[string]struct {
		tree, pattern string
		count         int
		newRoot, hold bool
	}{
		"of a tenant":         {tree: "tenants", pattern: "1/userstores/%d.xml", count: 2},
		"of the super tenant": {tree: "userstores", pattern: "%d.xml", count: 2},
		"many":                {tree: "userstores", pattern: "%d.xml", count: maxRevoked + 1, hold: true},
		"an empty mount":      {tree: "userstores", pattern: "%d.xml", count: 2, newRoot: true, hold: true},
		"other files":         {tree: "tenants", pattern: "1/api/%d.xml", count: 2, hold: true},
	} {
		deletion := change(Pending, files(c.count, c.pattern, "%d", time.Time{}), nil, nil)
		deletion.Tree, deletion.NewRoot = c.tree, c.newRoot
		if v := Judge(manifest.DefaultDeleteLimit(), deletion); v.Hold != c.hold {
			t.Errorf("%s: hold is %v, want %v", name, v.Hold, c.hold)
		}
	}
}
