// Package term repeats the duties of a leader, and tells each since when this node has led.
package term
