package text

import "strings"

// WithoutRetry removes from a message the promise that a daemon tries again, for a command that ends instead.
func WithoutRetry(message string) string {
	return strings.NewReplacer(", and it goes on by itself", "", ", it goes on by itself", "").Replace(message)
}
