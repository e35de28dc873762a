package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config/setting"
)

// ParseTree reads the --tree flag:
// NAME=PATH[,preset=P][,ignore=GLOB]…[,storage=S][,write=W][,edits=E][,nudge=true]
// [,standby=DIR][,standby_after=D][,standby_return=D][,link=PATH][,shared_with=TREE].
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
		if k == "shared_with" {
			t.Hooks.SharedWith = v
			continue
		}
		if known := setting.TreeOptions(); !slices.Contains(known, k) {
			return Tree{}, fmt.Errorf("--tree %q: %w", s, &UnknownKeyError{Key: k, Nearest: nearestKey(k, known, "")})
		}
		switch field := setting.Field(&t, k); k {
		case "ignore":
			t.Ignore = append(t.Ignore, v)
		case "link", "standby":
			if v == "" {
				return Tree{}, fmt.Errorf("--tree %q: %s: write a path after =", s, k)
			}
			v, err = TypedPath(v)
			field.SetString(v)
		default:
			err = setField(field, v)
		}
		if err != nil {
			return Tree{}, fmt.Errorf("--tree %q: %s: %w", s, k, err)
		}
	}
	t.complete()
	return t, nil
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
