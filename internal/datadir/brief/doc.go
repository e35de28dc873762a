// Package brief tells a daemon that a command has started it, and will stop it again.
//
// The command line calls Begin, and the node asks a Run.
// The command locks a file in the data directory. If it is killed, the lock ends, and the daemon is an ordinary one.
package brief
