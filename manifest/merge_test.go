package manifest

import "testing"

func TestMerge(t *testing.T) {
	f := func(text string, mode uint32) Entry {
		e := file(text)
		e.Mode = mode
		return e
	}
	old, none := f("old", 0o644), Entry{}
	for name, c := range map[string]struct {
		disk  Entry
		since []Entry // the last one is committed
		want  Entry
	}{
		"edit meets a chmod":             {f("new", 0o644), []Entry{f("old", 0o600)}, f("new", 0o600)},
		"chmod meets an edit":            {f("old", 0o600), []Entry{f("new", 0o644)}, f("new", 0o600)},
		"chmod meets two edits":          {f("old", 0o600), []Entry{f("1", 0o644), f("2", 0o644)}, f("2", 0o600)},
		"edit and chmod meet a chmod":    {f("new", 0o664), []Entry{f("old", 0o600)}, f("new", 0o600)},
		"edit and chmod meet that edit":  {f("new", 0o600), []Entry{f("new", 0o644)}, f("new", 0o600)},
		"edit meets a chmod and back":    {f("new", 0o644), []Entry{f("old", 0o600), old}, f("new", 0o644)},
		"chmod meets an edit and chmod":  {f("old", 0o600), []Entry{f("new", 0o755)}, none},
		"two chmods":                     {f("old", 0o600), []Entry{f("old", 0o755)}, none},
		"two edits":                      {f("new", 0o600), []Entry{f("other", 0o644)}, none},
		"edit meets an edit and back":    {f("new", 0o644), []Entry{f("other", 0o644), f("old", 0o600)}, none},
		"the disk is late":               {f("old", 0o600), []Entry{f("old", 0o600), f("new", 0o644)}, none},
		"the disk is unchanged":          {old, []Entry{f("new", 0o600)}, none},
		"chmod meets a deletion":         {f("old", 0o600), []Entry{none}, none},
		"deletion meets a chmod":         {none, []Entry{f("old", 0o600)}, none},
		"edit meets a file that is back": {f("new", 0o644), []Entry{none, f("old", 0o600)}, none},
	} {
		got, ok := Merge(Views{Ancestor: at(old, 1), Disk: c.disk, Committed: at(c.since[len(c.since)-1], 5), Since: c.since})
		if ok == c.want.Absent() || ok && !got.Same(c.want) {
			t.Errorf("%s: %s, %v; want %s", name, got, ok, c.want)
		}
	}
}
