// Package remote lets a command or the status page act on any member, and records who did what.
//
// A Router in each daemon offers a fixed list of calls of the local API to the other members (see
// calls.go). No call on the list names a program, or a path outside a tree. A command gives its call
// to its own daemon (see Node), which sends it to the member. Calls for an observer follow the
// connections over which it gets the log, so it needs no open port.
//
// The Journal of a node records each call that changes something there, with its Actor.
//
// Everything is safe for concurrent use.
package remote
