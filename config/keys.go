package config

import (
	"reflect"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/nearest"
)

// leaf is a key that holds a value, not further keys.
type leaf struct {
	key   string // dotted: guard.max_delete.count
	index []int  // of the field, for reflect
}

// leaves lists every key of a struct type that a variable or a flag can set.
// These are all keys but those of the trees.
func leaves(t reflect.Type, prefix string, index []int) []leaf {
	var out []leaf
	for f := range t.Fields() {
		key := f.Tag.Get("yaml")
		at := slices.Concat(index, f.Index)
		switch {
		case key == "-":
		case f.Type.Kind() == reflect.Struct:
			out = append(out, leaves(f.Type, prefix+key+".", at)...)
		case f.Type.Kind() == reflect.Slice && f.Type.Elem().Kind() == reflect.Struct:
		default:
			out = append(out, leaf{prefix + key, at})
		}
	}
	return out
}

// variable returns the name of the variable that sets a key:
// GATESYNC_GUARD_MAX_DELETE_COUNT.
func variable(key string) string {
	return EnvPrefix + strings.ToUpper(strings.ReplaceAll(key, ".", "_"))
}

// StrayVariables returns a warning for each GATESYNC_* variable that sets
// nothing but resembles one that does. Other unknown variables are left alone,
// because container platforms make some themselves: GATESYNC_PORT and
// GATESYNC_SERVICE_HOST exist wherever a service is called gatesync.
func StrayVariables(environ []string) (warnings []string) {
	known := []string{
		EnvPrefix + "DATA_DIR", EnvPrefix + "TOKEN", EnvPrefix + "TOKEN_FILE", EnvPrefix + "JOIN", EnvPrefix + "TREE", EnvPrefix + "SENDER",
		EnvPrefix + "SECRET", EnvPrefix + "SECRET_FILE",
	}
	for _, l := range leaves(reflect.TypeFor[Config](), "", nil) {
		known = append(known, variable(l.key))
	}
	for _, kv := range environ {
		name, _, _ := strings.Cut(kv, "=")
		if !strings.HasPrefix(name, EnvPrefix) || slices.Contains(known, name) {
			continue
		}
		if i := slices.IndexFunc(known, func(k string) bool { return nearest.Distance(name, k) <= 2 }); i >= 0 {
			warnings = append(warnings, name+" sets nothing; did you mean "+known[i]+"?")
		}
	}
	return warnings
}

// nearestKey returns the known key that was probably meant. It prefers the keys of
// the same group, then looks at all others, because a key may stand one level
// too high or too low. A key with its groups is returned as it is. It returns "" when no key is similar.
func nearestKey(key string, here []string, prefix string) string {
	if slices.ContainsFunc(leaves(reflect.TypeFor[Config](), "", nil), func(l leaf) bool { return l.key == key }) {
		return key
	}
	best, bestDist := "", len(key)/2+1
	consider := func(candidate, show string) {
		if d := nearest.Distance(key, candidate); d < bestDist {
			best, bestDist = show, d
		}
	}
	slices.Sort(here)
	for _, k := range here {
		consider(k, prefix+k)
	}
	for _, l := range leaves(reflect.TypeFor[Config](), "", nil) {
		consider(l.key[strings.LastIndexByte(l.key, '.')+1:], l.key)
	}
	return best
}
