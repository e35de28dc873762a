package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Place is where a setting was given. The zero Place is the defaults.
type Place struct {
	File     string // path of the settings file; "" when only its text was parsed
	Line     int
	Variable string // GATESYNC_LOG_LEVEL
	Flag     string // --log-level
}

// String returns the place as an error begins with it, "" for the defaults.
func (p Place) String() string {
	switch {
	case p.Flag != "" || p.Variable != "":
		return cmp.Or(p.Flag, p.Variable)
	case p.File != "" && p.Line > 0:
		return fmt.Sprintf("%s: line %d", p.File, p.Line)
	case p.Line > 0:
		return fmt.Sprintf("line %d", p.Line)
	}
	return p.File
}

// ValueError is a value that cannot be used.
type ValueError struct {
	Place  Place
	Key    string // dotted: guard.max_delete.count; "" outside the settings
	Value  string
	Reason string // what is wrong, and what would be right
}

func (e *ValueError) Error() string {
	parts := []string{e.Place.String(), e.Key, fmt.Sprintf("%q %s", e.Value, e.Reason)}
	if e.Place.Flag != "" || e.Place.Variable != "" {
		parts[1] = "" // the name of the flag or variable says it
	}
	return joined(parts)
}

// UnknownKeyError is a key that gatesync does not know.
type UnknownKeyError struct {
	Place   Place
	Key     string
	Nearest string // the known key that was probably meant; "" when none is similar
}

func (e *UnknownKeyError) Error() string {
	s := fmt.Sprintf("unknown key %q", e.Key)
	if groups := strings.Count(e.Key, "."); groups > 0 && e.Nearest == e.Key {
		s = fmt.Sprintf("write %q in groups: %s: VALUE%s", e.Key, strings.ReplaceAll(e.Key, ".", ": {"), strings.Repeat("}", groups))
	} else if e.Nearest != "" {
		s += fmt.Sprintf("; did you mean %q?", e.Nearest)
	}
	return joined([]string{e.Place.String(), s})
}

// FileError is a settings file that cannot be read as a whole.
type FileError struct {
	Place  Place
	Reason string
}

func (e *FileError) Error() string { return joined([]string{e.Place.String(), e.Reason}) }

// joined puts a colon between the parts that are not empty.
func joined(parts []string) string {
	out := slices.DeleteFunc(slices.Clone(parts), func(p string) bool { return p == "" })
	return strings.Join(out, ": ")
}
