package setting

import (
	"reflect"
	"slices"
	"strings"
)

// Effect says what a running daemon needs to apply a changed key.
type Effect uint8

// The effects.
const (
	Live    Effect = iota + 1 // nothing
	Reopen                    // it closes the tree and opens it again
	Restart                   // of the daemon
)

// Table has the keys with each effect.
type Table map[Effect][]string

// Keys returns all keys.
func (t Table) Keys() []string { return slices.Concat(t[Live], t[Reopen], t[Restart]) }

// TreeOptions returns the keys of a tree that the flag --tree takes as options.
func TreeOptions() []string {
	return []string{"preset", "storage", "write", "edits", "link", "standby", "standby_after", "standby_return", "nudge", "ignore"}
}

// NeedsRestart reports whether a change of a key, such as log.level or trees.server.path, waits for the next start.
func NeedsRestart(key string) bool { return slices.Contains(Node()[Restart], key) }

// With returns base with the values that other has for these keys.
func With[T any](base, other T, keys []string) T {
	for _, key := range keys {
		Field(&base, key).Set(Field(&other, key))
	}
	return base
}

// Differ reports whether a and b differ in one of these keys. An empty list equals none.
func Differ[T any](a, b T, keys []string) bool {
	return slices.ContainsFunc(keys, func(key string) bool {
		x, y := Field(&a, key), Field(&b, key)
		return (x.Kind() != reflect.Slice || x.Len()+y.Len() > 0) && !reflect.DeepEqual(x.Interface(), y.Interface())
	})
}

// Field returns the field of a struct that a dotted key names by yaml tags. The key must exist.
func Field[T any](settings *T, key string) reflect.Value {
	v := reflect.ValueOf(settings).Elem()
	for name := range strings.SplitSeq(key, ".") {
		fields := reflect.VisibleFields(v.Type())
		v = v.Field(slices.IndexFunc(fields, func(f reflect.StructField) bool { return f.Tag.Get("yaml") == name }))
	}
	return v
}
