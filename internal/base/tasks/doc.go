// Package tasks counts the goroutines and calls for which a Close waits.
package tasks
