package rsync

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// operand is a source of the command line that takes part in the transfer.
type operand struct {
	path string
	name string // at the destination; "" if the content of a directory goes there
	mode fs.FileMode
}

// layout says which directory is the root of the pushed tree, and where the operands are in it.
type layout struct {
	below  string // the root is this directory of the destination
	rename string // the root is the destination's parent, and the only operand gets this name
	levels int    // how many missing directories may be created, the root included
}

// maxScope is the number of names up to which the destination is told to look at nothing else.
const maxScope = 256

// operands looks at the sources, and tells the report about those that are left out.
func (c *Command) operands(r *report) (found []operand, err error) {
	excluded, err := manifest.NewIgnore("", ignoreRulesOf(c.Rules).patterns("", ""))
	if err != nil {
		return nil, err
	}
	for _, path := range c.Sources {
		o := operand{path: path, name: path[strings.LastIndexByte(path, '/')+1:]}
		if o.name == "." || o.name == ".." {
			o.name = ""
		}
		info, err := os.Lstat(path)
		if err == nil && info.IsDir() && c.Recursive {
			err = readable(path)
		}
		switch {
		case err != nil:
			r.fail(err.Error())
		case info.IsDir() && !c.Recursive:
			r.notice("skipping directory %s", display(filepath.Clean(o.name)))
		case o.name == "" || !excluded.Match(manifest.Path(o.name), info.IsDir()):
			o.mode = info.Mode()
			found = append(found, o)
		}
	}
	return found, nil
}

func readable(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return f.Close()
}

// layouts returns the layouts to try. The next one applies if the root of one is no directory.
func (c *Command) layouts(operands []operand, destination string) []layout {
	levels := func(n int) int {
		if c.MakePath || c.DryRun && n > 0 { // rsync's dry run does not look for the parents
			return math.MaxInt32
		}
		return n
	}
	if len(operands) == 1 {
		switch o := operands[0]; {
		case o.mode.IsDir() && o.name != "":
			// The directory is a tree of its own, so that it has its own guards and needs no rights in its parent.
			return []layout{{below: o.name, levels: levels(2)}, {levels: levels(1)}}
		case !o.mode.IsDir() && !strings.HasSuffix(destination, "/"):
			return []layout{{}, {rename: filepath.Base(destination), levels: levels(0)}}
		}
	}
	return []layout{{levels: levels(1)}}
}

// root returns the directory of the tree.
func (l layout) root(destination string) string {
	if l.rename != "" {
		return filepath.Dir(destination)
	}
	return filepath.Join(destination, l.below)
}

// place returns the name of an operand in the tree, or "" if it is the root.
func (l layout) place(o operand) string {
	switch {
	case l.rename != "":
		return l.rename
	case l.below != "":
		return ""
	}
	return o.name
}

// ignored returns the patterns for what the destination neither reads nor deletes. Those are the
// excluded paths, and everything beside the transfer.
func (c *Command) ignored(operands []operand, l layout) []string {
	patterns := []string{"/*"}
	if !slices.ContainsFunc(operands, func(o operand) bool { return l.place(o) == "" }) {
		for _, o := range operands {
			patterns = append(patterns, "!/"+literal(l.place(o)))
			if o.mode.IsDir() {
				patterns = append(patterns, ignoreRulesOf(c.Rules).patterns(o.name, o.name)...)
			}
		}
		return patterns
	}
	rules := ignoreRulesOf(c.Rules).patterns(l.below, "")
	names, err := topNames(operands, l)
	if c.Delete || err != nil || len(names) > maxScope {
		return rules
	}
	return slices.Concat(patterns, lists.Map(names, func(name string) string { return "!/" + literal(name) }), rules)
}

// topNames returns the names in the root of the tree.
func topNames(operands []operand, l layout) (names []string, err error) {
	for _, o := range operands {
		if name := l.place(o); name != "" {
			names = append(names, name)
			continue
		}
		entries, readErr := os.ReadDir(o.path)
		names = append(names, lists.Map(entries, os.DirEntry.Name)...)
		err = errors.Join(err, readErr)
	}
	return names, err
}
