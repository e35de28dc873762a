package lists

import "slices"

// Map returns a new slice with each item converted, or nil if there are no items.
func Map[T, U any](items []T, convert func(T) U) []U {
	all := slices.Grow([]U(nil), len(items))
	for _, item := range items {
		all = append(all, convert(item))
	}
	return all
}

// Collect is like Map, but keeps only the results for which convert also returns true.
func Collect[T, U any](items []T, convert func(T) (U, bool)) (kept []U) {
	for _, item := range items {
		if result, ok := convert(item); ok {
			kept = append(kept, result)
		}
	}
	return kept
}

// Count returns how many items match.
func Count[T any](items []T, matches func(T) bool) (n int) {
	for _, item := range items {
		if matches(item) {
			n++
		}
	}
	return n
}

// AppendNew is like append, but skips each item that the list already has.
func AppendNew[T comparable](list []T, items ...T) []T {
	for _, item := range items {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}

// Bytes converts texts for a message field that may have invalid UTF-8.
func Bytes[S ~string](texts []S) [][]byte { return Map(texts, func(s S) []byte { return []byte(s) }) }
