// Package rsync runs a push from rsync's command line, and answers with rsync's output and exit codes.
// It does not speak rsync's protocol. docs/rsync.md lists the differences.
//
// command.go reads the command line, filter.go translates include and exclude rules into ignore
// patterns, and chmod.go applies --chmod. All three are pure. layout.go decides where each source
// goes, source.go reads the sources as one tree, run.go pushes that tree with package push, and
// report.go and exit.go tell the result.
package rsync
