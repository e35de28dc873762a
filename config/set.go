package config

import (
	"cmp"
	"fmt"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Set gives a key another value in the settings file of a data directory. Comments and
// everything else in the file stay as they are. A file that would not be valid is not
// written.
func Set(dataDir, key, value string) error {
	file, err := filepath.EvalSymlinks(Path(dataDir))
	if err != nil {
		if missing := Missing(dataDir); missing != nil {
			return missing
		}
		return err
	}
	return editFile(file, func(old []byte) ([]byte, error) {
		text, err := withValue(old, key, value)
		if err != nil {
			return nil, err
		}
		_, _, err = Check(text, file, dataDir, Source{})
		return text, err
	})
}

// withValue returns the text of a settings file with another value for one key.
func withValue(file []byte, key, value string) ([]byte, error) {
	want, err := Parse(file)
	if err != nil {
		return nil, err
	}
	all := leaves(reflect.TypeFor[Config](), "", nil)
	i := slices.IndexFunc(all, func(l leaf) bool { return l.key == key })
	if i < 0 {
		known := make([]string, len(all))
		for i, l := range all {
			known[i] = l.key
		}
		return nil, &UnknownKeyError{Key: key, Nearest: nearest(key, known, "")}
	}
	if err := want.set(all[i], value, Place{}, keyPlaces{}); err != nil {
		return nil, err
	}
	text, doc, err := document(file)
	if err != nil {
		return nil, err
	}
	e := editor{lines: strings.Split(strings.TrimRight(text, "\r\n"), "\n")}
	e.set(doc, strings.Split(key, "."), inYAML(reflect.ValueOf(want).FieldByIndex(all[i].index)))
	out := []byte(strings.Join(e.lines, "\n") + "\n")
	if got, err := Parse(out); err != nil || !reflect.DeepEqual(got, want) {
		return nil, fmt.Errorf("%w: write %s there by hand", errUnusual, key)
	}
	return out, nil
}

// inYAML writes a value for a settings file.
func inYAML(v reflect.Value) string {
	if list, ok := v.Interface().([]string); ok {
		return "[" + strings.Join(quoteAll(list), ", ") + "]"
	}
	if s, ok := v.Interface().(string); ok {
		return quote(s)
	}
	return fmt.Sprint(v.Interface())
}

// editor changes the lines of a settings file.
type editor struct{ lines []string }

// set gives a key below a group another value, and adds what is missing of the way to it.
func (e *editor) set(group *yaml.Node, path []string, value string) {
	key, old := find(group, path[0])
	switch {
	case key == nil && group != nil && group.Style&yaml.FlowStyle != 0: // {count: 20}
		e.insertAt(group.Line, group.Column+1, oneLine(path, value)+", ")
	case key == nil && group != nil && len(group.Content) > 0 && group.Column > 1:
		e.lines = slices.Insert(e.lines, group.Line-1, block(path, value, strings.Repeat(" ", group.Column-1)))
	case key == nil:
		e.add(path, value)
	case len(path) > 1 && old.Kind == yaml.MappingNode:
		e.set(old, path[1:], value)
	case len(path) > 1: // a group without keys
		e.lines[key.Line-1] = indentOf(e.lines[key.Line-1]) + oneLine(path, value)
	default:
		e.replace(key, old, value)
	}
}

// add adds a key of the highest level. The file that init writes has a comment in its place.
func (e *editor) add(path []string, value string) {
	sample := slices.IndexFunc(e.lines, func(l string) bool { return strings.HasPrefix(l, "# "+path[0]+":") })
	switch {
	case sample < 0:
		e.lines = append(e.lines, block(path, value, ""))
	case len(path) == 1:
		e.lines[sample] = block(path, value, "")
	default:
		for sample < len(e.lines) && strings.HasPrefix(e.lines[sample], "#") {
			sample++
		}
		e.lines = slices.Insert(e.lines, sample, block(path, value, ""))
	}
}

// replace replaces the value of a key, and leaves what follows it on its line.
func (e *editor) replace(key, old *yaml.Node, value string) {
	if old.Kind == yaml.ScalarNode && old.Line == key.Line {
		line := []rune(e.lines[old.Line-1])
		at := min(old.Column-1, len(line))
		rest := string(line[at:])
		if written := cmp.Or(quoted.FindString(rest), old.Value); strings.HasPrefix(rest, written) && !isNull(old) {
			e.lines[old.Line-1] = string(line[:at]) + value + rest[len(written):]
			return
		}
	}
	from := e.lines[key.Line-1][:len(indentOf(e.lines[key.Line-1]))]
	e.lines = slices.Replace(e.lines, key.Line-1, max(key.Line, lastLine(old)), from+key.Value+": "+value)
}

// quoted is a value in quotation marks at the beginning of a text.
var quoted = regexp.MustCompile(`^(?:"(?:\\.|[^"\\])*"|'(?:''|[^'])*')`)

func (e *editor) insertAt(line, column int, text string) {
	l := []rune(e.lines[line-1])
	e.lines[line-1] = string(l[:column-1]) + text + string(l[column-1:])
}

func indentOf(line string) string { return line[:len(line)-len(strings.TrimLeft(line, " "))] }

// block writes a key with its groups, one a line.
func block(path []string, value, indent string) string {
	lines := make([]string, len(path))
	for i, name := range path {
		lines[i] = indent + strings.Repeat("  ", i) + name + ":"
	}
	return strings.Join(lines, "\n") + " " + value
}

// oneLine writes a key with its groups on one line: guard: {max_delete: {count: 5}}.
func oneLine(path []string, value string) string {
	if len(path) == 1 {
		return path[0] + ": " + value
	}
	return path[0] + ": {" + oneLine(path[1:], value) + "}"
}
