// Package push runs one push from the command line. It reads the address of a target, reaches the
// target over its port, over ssh or on this machine, and pushes a source to it. `gatesync push` and
// `gatesync rsync` are its front ends, and package target has the protocol.
package push
