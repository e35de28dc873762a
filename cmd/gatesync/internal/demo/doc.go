// Package demo runs a cluster of three real daemons on this machine, for `gatesync demo`.
//
// It checks each step by reading the trees from disk, and leaves no process or file behind.
// Each run has its own directory and ports, so several may run at the same time.
package demo
