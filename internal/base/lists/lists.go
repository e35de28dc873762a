package lists

import (
	"slices"
	"time"
)

// Find returns the first item that matches, and reports whether there is one.
func Find[T any](items []T, matches func(T) bool) (item T, ok bool) {
	if i := slices.IndexFunc(items, matches); i >= 0 {
		return items[i], true
	}
	return item, false
}

// Named returns the first message with a name, or nil.
func Named[M interface{ GetName() string }](messages []M, name string) M {
	found, _ := Find(messages, func(m M) bool { return m.GetName() == name })
	return found
}

// OfTree returns the first message about a tree, or nil.
func OfTree[M interface{ GetTree() string }](messages []M, tree string) M {
	found, _ := Find(messages, func(m M) bool { return m.GetTree() == tree })
	return found
}

// Filter returns a new slice with the items that match, or nil.
func Filter[T any](items []T, matches func(T) bool) (kept []T) {
	for _, item := range items {
		if matches(item) {
			kept = append(kept, item)
		}
	}
	return kept
}

// Sum adds up the amounts of the items.
func Sum[T any, N ~int | ~int64 | ~uint64](items []T, amount func(T) N) (sum N) {
	for _, item := range items {
		sum += amount(item)
	}
	return sum
}

// Set returns a new set of the items.
func Set[T comparable](items []T) map[T]bool { return SetOf(items, func(item T) T { return item }) }

// SetOf returns a new set of the items' keys.
func SetOf[T any, K comparable](items []T, key func(T) K) map[K]bool {
	set := make(map[K]bool, len(items))
	for _, item := range items {
		set[key(item)] = true
	}
	return set
}

// Latest returns the latest of one or more times.
func Latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// Earliest returns the earliest of one or more times.
func Earliest(times ...time.Time) time.Time { return slices.MinFunc(times, time.Time.Compare) }

// Without returns the items of a that b does not have.
func Without[T comparable](a, b []T) []T {
	return slices.DeleteFunc(slices.Clone(a), func(item T) bool { return slices.Contains(b, item) })
}
