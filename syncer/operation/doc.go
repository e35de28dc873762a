// Package operation decides which operations on one tree may run at the same time.
//
// table.go says for each pair whether the second runs, waits, is refused or cancels the first. A Queue
// applies the table to the requests of one tree. The package is pure. A tree's supervisor and the
// simulator carry out its decisions.
package operation
