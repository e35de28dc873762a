package overview

import (
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/work"
)

// Progress says how far work is: "1.2 GB of 4.0 GB, 85.1 MB/s, 33 s left".
func Progress(w work.Status) string {
	var parts []string
	switch {
	case w.Total.Bytes > 0:
		parts = append(parts, Size(w.Done.Bytes)+" of "+Size(w.Total.Bytes))
	case w.Total.Items > 0:
		parts = append(parts, Count(w.Done.Items)+" of "+Plural(w.Total.Items, "path"))
	case w.Done.Bytes > 0:
		parts = append(parts, Size(w.Done.Bytes))
	default:
		parts = append(parts, Plural(w.Done.Items, "path"))
	}
	switch {
	case w.BytesPerSecond >= 1 && w.Done.Bytes > 0:
		parts = append(parts, Size(uint64(w.BytesPerSecond))+"/s")
	case w.ItemsPerSecond >= 1:
		parts = append(parts, Count(uint64(w.ItemsPerSecond))+"/s")
	}
	if w.SecondsLeft > 0 {
		parts = append(parts, Span(time.Duration(w.SecondsLeft*float64(time.Second)))+" left")
	}
	return strings.Join(parts, ", ")
}

// Share returns the part of some work that is done, from 0 to 1. It is 0 if that is not known.
func Share(w work.Status) float64 {
	switch {
	case w.Total.Bytes > 0:
		return min(1, float64(w.Done.Bytes)/float64(w.Total.Bytes))
	case w.Total.Items > 0:
		return min(1, float64(w.Done.Items)/float64(w.Total.Items))
	}
	return 0
}

// Job names work and says how far it is.
func Job(w work.Status) string { return Task(w) + ": " + Progress(w) }

// Task names work: "verify (server)".
func Task(w work.Status) string {
	if w.Tree == "" {
		return w.What
	}
	return w.What + " (" + w.Tree + ")"
}
