// Package cli is the gatesync command line, with one file for each command.
// It parses flags, and prints text for people and JSON for programs. The work is done by
// the daemon and by other packages, such as internal/command/client.
//
// Program.Run takes arguments and returns an exit code, so a test starts the same
// program as a user. Errors reach exit.go unchanged, the one place that maps them to
// exit codes. Commands about a running node talk to its daemon through the socket in the
// data directory (local.go). The commands init, join, run, recover and restore-cluster,
// and others when no daemon runs, use package node directly.
//
// Answers go to standard output. Progress, warnings and advice go to standard error, so
// the output of every command can be piped. Package main calls Run once. Several
// Programs may run at the same time, as tests do, because they share nothing.
package cli
