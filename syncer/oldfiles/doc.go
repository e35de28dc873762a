// Package oldfiles decides which of the differences in a tree are edits, and which have come from a backup or from the archive
// of the product. Decide is the one decision, and the package is pure.
//
// A backup brings back only what the history has. It shows itself by old times, or by writing unchanged files again.
// A release brings content that the history lacks. Where both leave the same files, the paths are held.
// Beside a running gateway, files that undo only one change are a rollback, and pass.
package oldfiles
