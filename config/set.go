package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/gatesync/gatesync/internal/base/lists"
)

// Set gives a key another value in the settings file of a data directory. The keys of a tree are
// written like trees.server.path. Comments and everything else in the file stay as they are. A file
// that would not be valid is not written.
func Set(dataDir, key, value string) error {
	return SetAll(dataDir, [][2]string{{key, value}})
}

// SetAll is Set for several pairs of key and value. It writes all of them or none.
func SetAll(dataDir string, pairs [][2]string) error { return Edit(dataDir, nil, pairs, false) }

func withValues(text []byte, pairs [][2]string) (_ []byte, err error) {
	for _, pair := range pairs {
		if text, err = withValue(text, pair[0], pair[1]); err != nil {
			return nil, err
		}
	}
	return text, nil
}

// Unset removes a key from the settings file, in the way of Set. A key that is not there is no error.
func Unset(dataDir, key string) error {
	return Change{Unset: []string{key}}.Apply(dataDir, nil)
}

// keyRef is a key of the node or of one of its trees.
type keyRef struct {
	leaf
	tree int // index in Config.Trees, or -1
}

// findKey reads a settings file, and looks up a key as `gatesync config` lists it.
func findKey(file []byte, key string) (Config, keyRef, error) {
	c, err := Parse(file)
	if err != nil {
		return c, keyRef{}, err
	}
	refs := map[string]keyRef{}
	for _, l := range leaves(reflect.TypeFor[Config](), "", nil) {
		refs[l.key] = keyRef{l, -1}
	}
	for i, t := range c.Trees {
		for _, l := range leaves(reflect.TypeFor[Tree](), "", nil) {
			refs["trees."+t.Name+"."+l.key] = keyRef{l, i}
		}
	}
	_, err = LookUp(c.settings(nil), key)
	return c, refs[key], err
}

// LookUp returns the setting with this key, or an *UnknownKeyError.
func LookUp(all []Setting, key string) (Setting, error) {
	known := make([]string, len(all))
	for i, s := range all {
		if known[i] = s.Key; s.Key == key {
			return s, nil
		}
	}
	return Setting{}, &UnknownKeyError{Key: key, Nearest: nearestKey(key, known, "")}
}

func (k keyRef) field(c *Config) reflect.Value {
	if k.tree < 0 {
		return reflect.ValueOf(c).Elem().FieldByIndex(k.index)
	}
	return reflect.ValueOf(&c.Trees[k.tree]).Elem().FieldByIndex(k.index)
}

// group returns the mapping in which the path of the key begins.
func (k keyRef) group(doc *yaml.Node) *yaml.Node {
	if k.tree < 0 {
		return doc
	}
	_, trees := find(doc, "trees")
	if k.tree >= len(trees.Content) { // an alias
		return trees
	}
	return trees.Content[k.tree]
}

var errRename = errors.New("a tree has the same name on all nodes and cannot be renamed: use `gatesync trees remove` and `trees add`")

// withValue returns the text of a settings file with another value for one key.
func withValue(file []byte, key, value string) ([]byte, error) {
	want, ref, err := findKey(file, key)
	if err != nil {
		return nil, err
	}
	if ref.key == "hooks.quiet" {
		value = chosenQuiet(value)
	}
	switch field := ref.field(&want); {
	case ref.tree < 0:
		err = want.set(ref.leaf, value, Place{}, keyPlaces{})
	case ref.key == "name" && Typed(value) != field.String():
		return nil, errRename
	case Typed(value) == "":
		return withoutKey(file, key)
	case field.Kind() == reflect.Slice:
		field.Set(reflect.ValueOf(splitPatterns(value)))
	default:
		err = located(setField(field, Typed(value)), Place{}, key)
	}
	if err != nil {
		return nil, err
	}
	return withField(file, want, ref, key)
}

// splitPatterns reads a list of patterns with commas between them, or in JSON.
func splitPatterns(typed string) (patterns []string) {
	if json.Unmarshal([]byte(typed), &patterns) == nil && patterns != nil {
		return patterns
	}
	patterns = nil
	for _, p := range splitOptions(typed) {
		if p = strings.TrimSpace(p); p != "" {
			patterns = append(patterns, p)
		}
	}
	return patterns
}

// withField writes the value that a key has in want.
func withField(file []byte, want Config, ref keyRef, key string) (out []byte, err error) {
	for _, quoting := range []func(string) string{quote, strconv.Quote} { // within {…} and […] more needs quotes
		out, err = rewrite(file, want, "write "+key+" there by hand", func(e *editor, doc *yaml.Node) {
			e.set(ref.group(doc), strings.Split(ref.key, "."), inYAML(ref.field(&want), quoting))
		})
		if err == nil {
			break
		}
	}
	return out, err
}

// withoutKey returns the text of a settings file without one key.
func withoutKey(file []byte, key string) ([]byte, error) {
	want, ref, err := findKey(file, key)
	if err != nil {
		return nil, err
	}
	if ref.key == "name" || ref.key == "path" {
		return nil, fmt.Errorf("%s has no default, so it cannot be unset", key)
	}
	usual := Default()
	usual.Trees = make([]Tree, len(want.Trees))
	ref.field(&want).Set(ref.field(&usual))
	return rewrite(file, want, "remove "+key+" there by hand", func(e *editor, doc *yaml.Node) {
		e.unset(ref.group(doc), strings.Split(ref.key, "."))
	})
}

// rewrite edits the lines of a settings file, and checks that the result means want. byHand is empty
// if the caller says what to do otherwise.
func rewrite(file []byte, want Config, byHand string, edit func(*editor, *yaml.Node)) ([]byte, error) {
	text, doc, err := editable(file)
	if err != nil {
		return nil, err
	}
	e := editor{lines: strings.Split(strings.TrimRight(text, "\r\n"), "\n")}
	edit(&e, doc)
	out := []byte(strings.Join(e.lines, "\n") + "\n")
	sameIgnore := func(a, b Tree) bool { return slices.Equal(a.Ignore, b.Ignore) }
	got, err := Parse(out)
	if err != nil || len(Changed(want.settings(nil), got.settings(nil))) > 0 || !slices.EqualFunc(want.Trees, got.Trees, sameIgnore) {
		if byHand == "" {
			return nil, errUnusual
		}
		return nil, fmt.Errorf("%s cannot be changed, because %w: %s", fileName, errUnusual, byHand)
	}
	return out, nil
}

// inYAML writes a value for a settings file.
func inYAML(v reflect.Value, quoting func(string) string) string {
	switch value := v.Interface().(type) {
	case []string:
		return "[" + strings.Join(lists.Map(value, quoting), ", ") + "]"
	case string:
		return quoting(value)
	}
	return fmt.Sprint(v.Interface())
}
