// Package lists searches and converts slices in the ways that package slices lacks. Only AppendNew may write to its argument.
package lists
