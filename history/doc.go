// Package history answers questions about earlier revisions: which one a person
// means, what changed between two of them, and which changes lead back to one
// or undo some.
//
// Its functions are pure. They get commits, manifests and content, and return
// values. The daemon (internal/api) uses them to find a revision by its time, and the
// commands use them for the rest. They may be called from any goroutine.
package history
