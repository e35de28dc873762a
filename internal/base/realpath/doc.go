// Package realpath resolves the links in a path that may not exist yet. It is safe for concurrent use.
package realpath
