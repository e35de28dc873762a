package config

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Edit is AddTrees and SetAll in one step. A dry run only checks the result.
func Edit(dataDir string, trees []Tree, pairs [][2]string, dryRun bool) error {
	change := Change{AddTrees: trees, Set: pairs}
	if !dryRun {
		return change.Apply(dataDir, nil)
	}

	err := change.Apply(dataDir, func(_, _ []byte) error { return errDryRun })
	if errors.Is(err, errDryRun) {
		return nil
	}
	return err
}

// errDryRun keeps a valid change from being written.
var errDryRun = errors.New("dry run")

// withTrees adds the trees of c that a file lacks, and gives the others the rules that c has.
func (c Config) withTrees(file []byte) ([]byte, error) {
	have, _, err := Check(file, fileName, c.DataDir, Source{})
	for i := 0; i < len(c.Trees) && err == nil; i++ {
		t := c.Trees[i]
		if i >= len(have.Trees) {
			file, err = withTree(file, t)
		} else if cmp.Or(t.Preset, "plain") != cmp.Or(have.Trees[i].Preset, "plain") || !slices.Equal(t.Ignore, have.Trees[i].Ignore) {
			patterns, _ := json.Marshal(append([]string{}, t.Ignore...)) // strings can always be encoded
			file, err = withValues(file, [][2]string{{"trees." + t.Name + ".preset", t.Preset}, {"trees." + t.Name + ".ignore", string(patterns)}})
		}
	}
	return file, err
}

// withTree puts a tree before the first one, because the end of a list is hard to find among comments.
func withTree(file []byte, t Tree) ([]byte, error) {
	want, err := Parse(file)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(want.Trees, func(other Tree) bool { return other.Name == t.Name }) {
		return nil, fmt.Errorf("this node already has a tree %s: `gatesync config set trees.%[1]s.KEY VALUE` changes it", t.Name)
	}
	want.Trees = slices.Insert(want.Trees, 0, Tree{Name: t.Name})
	file, err = rewrite(file, want, "add tree "+t.Name+" there by hand", func(e *editor, doc *yaml.Node) {
		item := "- name: " + quote(t.Name)
		switch key, list := find(doc, "trees"); {
		case key == nil:
			e.lines = append(e.lines, "trees:", "  "+item)
		case len(list.Content) == 0:
			e.replace(key, list, "")
			e.lines[key.Line-1] = strings.TrimRight(e.lines[key.Line-1], " ") + "\n" + e.before(key) + "  " + item
		case list.Style&yaml.FlowStyle != 0:
			e.insertFirst(list, "{name: "+strconv.Quote(t.Name)+"}")
		default:
			e.lines = slices.Insert(e.lines, list.Line-1, strings.Repeat(" ", list.Column-1)+item)
		}
	})
	for _, l := range slices.Backward(leaves(reflect.TypeFor[Tree](), "", nil)) { // each key goes right below the name
		value, ref := reflect.ValueOf(t).FieldByIndex(l.index), keyRef{l, 0}
		if err == nil && l.key != "name" && !value.IsZero() {
			ref.field(&want).Set(value)
			file, err = withField(file, want, ref, "trees."+t.Name+"."+l.key)
		}
	}
	return file, err
}

// withoutTree returns the text of a settings file without one tree.
func withoutTree(file []byte, name string) ([]byte, error) {
	want, err := Parse(file)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(want.Trees, func(t Tree) bool { return t.Name == name })
	if i < 0 {
		return nil, fmt.Errorf("this node has no tree %q: `gatesync trees` lists its trees", name)
	}
	want.Trees = slices.Delete(want.Trees, i, i+1)
	return rewrite(file, want, "remove tree "+name+" there by hand", func(e *editor, doc *yaml.Node) {
		key, list := find(doc, "trees")
		switch tree := (keyRef{tree: i}).group(doc); {
		case len(want.Trees) == 0:
			e.replace(key, list, "[]")
		case list.Style&yaml.FlowStyle != 0:
			e.cutFlow(tree, tree)
		default:
			dash := tree.Line
			for dash > list.Line && !strings.HasPrefix(strings.TrimSpace(e.lines[dash-1]), "-") {
				dash--
			}
			e.lines = e.withoutLines(dash, e.end(tree), tree)
		}
	})
}
