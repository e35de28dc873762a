// Package lostedit decides which of a node's lost edits a command reports, and which of them make it fail. It is pure.
package lostedit
