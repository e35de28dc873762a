// Package await waits until a condition holds, or until parallel calls have ended.
// A condition is tested at once, in the caller's goroutine.
package await
