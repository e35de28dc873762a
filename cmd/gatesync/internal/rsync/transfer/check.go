package transfer

import (
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/rsync/filter"
)

// maxEntries bounds the list of a sender.
const maxEntries = 20_000_000

// checkList refuses a list unless each entry has a plain name in a directory that was listed before it.
func checkList(entries []*Entry) error {
	isDir := make(map[string]bool, len(entries))
	for i, e := range entries {
		dir, name := split(e.Path)
		_, twice := isDir[e.Path]
		valid := name != "" && name != "." && name != ".." && !isOwn(name) && (isDir[dir] && dir != "" || name == e.Path)
		if e.Path == "" {
			valid = i == 0 && e.IsDir()
		}
		if !valid || twice || e.Size < 0 || e.Complete && !e.IsDir() || e.IsLink() == (e.Link == "") ||
			len(e.Path) > unix.PathMax || strings.Contains(e.Path+e.Link, "\x00") {
			return Errorf(ExitStream, "the sender lists the invalid entry %q; nothing was changed", e.Path)
		}
		isDir[e.Path] = e.IsDir()
	}
	return nil
}

// request is a name that a pull has asked for, or one that leads there.
type request struct {
	named, contents bool
	below           map[string]*request
	patterns        []string // the keys of below that the other host expands
}

// checkRequested refuses entries that a pull has not asked for, or has excluded. The list has passed checkList.
func (o Options) checkRequested(entries []*Entry) error {
	operands, err := o.operands()
	if err != nil {
		return err
	}
	top := &request{below: map[string]*request{}}
	for _, op := range operands {
		if !o.Listed && op.top == "" && len(op.names) > 0 && strings.HasPrefix(op.names[0], "~") {
			if o.Relative {
				return Errorf(ExitSyntax, `with -R, write the full path of %s, or "/./" before the part to keep`, op.names[0])
			}
			op.names[0] = "*" // only the other host knows the name of a home directory
		}
		top.add(op, !o.Listed)
	}
	rules := o.Rules
	if i := slices.IndexFunc(rules, func(r filter.Rule) bool { return r.PerDirectory || r.Absolute }); i >= 0 {
		rules = rules[:i] // the later ones depend on the other host
	}
	scope := filter.NewScope(rules)
	requests, open := map[string][]*request{"": {top}}, map[string]bool{"": top.contents}
	for _, e := range entries {
		dir, name := split(e.Path)
		if e.Path != "" {
			requests[e.Path] = matching(requests[dir], name)
			open[e.Path] = o.Recursive && open[dir] ||
				slices.ContainsFunc(requests[e.Path], func(r *request) bool { return r.contents || r.named && o.Recursive })
		}
		named := slices.ContainsFunc(requests[e.Path], func(r *request) bool { return r.named })
		asked := e.Path != "" && (open[dir] || named) && !scope.Excludes(filter.Query{Path: e.Path, IsDir: e.IsDir()})
		leads := e.IsDir() && o.Relative && len(requests[e.Path]) > 0 || e.Path == "" && named
		if !asked && !leads || e.Complete && !open[e.Path] || e.IsLink() && o.CopyLinks {
			return Errorf(ExitUnsupported, "the other host sends %q, which was not asked for; nothing was changed", e.Path)
		}
	}
	return nil
}

func (r *request) add(op operand, expanded bool) {
	for _, name := range op.names {
		if r.below[name] == nil {
			if r.below[name] = (&request{below: map[string]*request{}}); expanded && filter.HasWildcard(name) {
				r.patterns = append(r.patterns, name)
			}
		}
		r = r.below[name]
	}
	r.named, r.contents = true, r.contents || op.contents
}

func matching(in []*request, name string) (found []*request) {
	for _, r := range in {
		if r.below[name] != nil {
			found = append(found, r.below[name])
		}
		for _, pattern := range r.patterns {
			if pattern != name && nameMatches(pattern, name) {
				found = append(found, r.below[pattern])
			}
		}
	}
	return found
}
