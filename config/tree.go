package config

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
)

// ParseTree reads the --tree flag:
// NAME=PATH[,preset=P][,ignore=GLOB]…[,storage=S][,write=W][,edits=E][,nudge=true]
// [,standby=DIR][,standby_after=D][,standby_return=D][,link=PATH].
// A relative path belongs to the working directory.
func ParseTree(s string) (Tree, error) {
	parts := splitOptions(s)
	name, path, ok := strings.Cut(parts[0], "=")
	if !ok || name == "" || path == "" {
		return Tree{}, fmt.Errorf("--tree %q: write NAME=PATH, for example server=/opt/gateway/conf,preset=plain", s)
	}
	abs, err := TypedPath(path)
	if err != nil {
		return Tree{}, fmt.Errorf("--tree %q: %w", s, err)
	}
	t := Tree{Name: name, Path: abs}
	for _, opt := range parts[1:] {
		k, v, _ := strings.Cut(opt, "=")
		switch k {
		case "preset":
			t.Preset = v
		case "ignore":
			t.Ignore = append(t.Ignore, v)
		case "storage":
			t.Storage = v
		case "write":
			t.Write = v
		case "edits":
			t.Edits = v
		case "nudge":
			err = setField(reflect.ValueOf(&t.Nudge).Elem(), v)
		case "link":
			t.Link, err = optionPath(v)
		case "standby":
			t.Standby, err = optionPath(v)
		case "standby_after":
			err = setField(reflect.ValueOf(&t.StandbyAfter).Elem(), v)
		case "standby_return":
			err = setField(reflect.ValueOf(&t.StandbyReturn).Elem(), v)
		default:
			known := []string{"preset", "ignore", "storage", "write", "edits", "nudge", "link", "standby", "standby_after", "standby_return"}
			e := &UnknownKeyError{Key: k, Nearest: nearest(k, known, "")}
			return Tree{}, fmt.Errorf("--tree %q: %w", s, e)
		}
		if err != nil {
			return Tree{}, fmt.Errorf("--tree %q: %s: %w", s, k, err)
		}
	}
	t.complete()
	return t, nil
}

// optionPath reads the value of an option that names a path.
func optionPath(typed string) (string, error) {
	if typed == "" {
		return "", errors.New("write a path after =")
	}
	return TypedPath(typed)
}

// splitOptions splits at commas, but not within the braces of a glob such as
// *.{tmp,bak}.
func splitOptions(s string) []string {
	var out []string
	open := false
	from := 0
	for i, r := range s {
		switch {
		case r == '{':
			open = strings.Contains(s[i:], "}")
		case r == '}':
			open = false
		case r == ',' && !open:
			out, from = append(out, s[from:i]), i+1
		}
	}
	return append(out, s[from:])
}
