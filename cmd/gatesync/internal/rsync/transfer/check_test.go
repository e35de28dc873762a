package transfer

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/rsync/filter"
)

// list reads words like "file", "link@", "dir/", and "dir/+" for a complete directory. "/" is the top.
func list(words string) (entries []*Entry) {
	for word := range strings.FieldsSeq(words) {
		e := &Entry{Mode: unix.S_IFREG, Size: 1}
		word, e.Complete = strings.CutSuffix(word, "+")
		if e.Path = strings.TrimRight(word, "/@"); strings.HasSuffix(word, "/") {
			e.Mode = unix.S_IFDIR
		} else if e.Path != word {
			e.Mode, e.Link = unix.S_IFLNK, "/etc"
		}
		entries = append(entries, e)
	}
	return entries
}

func TestListCannotLeaveTheDestination(t *testing.T) {
	for words, valid := range map[string]bool{
		"/+ a l@ d/+ d/b": true, "..a": true,
		"../ ../a": false, "/ /a": false, "l@ l/a": false, "d/ d@": false, "d/a": false, "d/ d//a": false, ".gatesync/": false, "@": false,
	} {
		if err := checkList(list(words)); (err == nil) != valid {
			t.Errorf("%s: %v", words, err)
		}
	}
}

func TestPullTakesOnlyWhatItHasAskedFor(t *testing.T) {
	for _, c := range []struct {
		source, words   string
		relative, valid bool
	}{
		{"x/d", "d/+ d/a", false, true}, {"x/d", "d/+ .profile", false, false}, {"x/d", "/+ d/+", false, false},
		{"x/", "/+ .profile", false, true}, {"x/", "/+ a.key", false, false},
		{"*.xml", "a.xml b.xml", false, true}, {"*", ".profile", false, false},
		{"/x/./y/a", "y/ y/a", true, true}, {"y/a", "y/+ y/a", true, false}, {"y/a", "y/ y/b", true, false}, {"y/a", "y@", true, false},
	} {
		o := Options{Sources: []string{c.source}, Recursive: true, Relative: c.relative, Rules: []filter.Rule{{Pattern: "*.key"}}}
		if err := o.checkRequested(list(c.words)); (err == nil) != c.valid {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestGuardHoldsAWrongSourceAgainAndLetsNamedDeletionsPass(t *testing.T) {
	extras := func(named bool) (all []*extra) {
		for _, e := range list(strings.Repeat("a.xml ", 21)) {
			all = append(all, &extra{existing: &existing{Entry: *e}, named: named})
		}
		return all
	}
	var m guardMemory
	wrong := &item{Entry: list("doc/README")[0]}
	for run := range 3 {
		if !m.judge([]*item{wrong}, extras(false), true) {
			t.Errorf("run %d of a wrong source deletes", run)
		}
		wrong.old = &existing{Entry: *wrong.Entry}
	}
	if m.judge(nil, extras(true), true) {
		t.Error("named deletions are held")
	}
	if !m.judge(nil, extras(true), false) {
		t.Error("an empty source deletes")
	}
}
