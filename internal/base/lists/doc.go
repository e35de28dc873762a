// Package lists searches slices in the ways that package slices lacks. Its functions change nothing, so they may run at the same time.
package lists
