// Testsum reads the output of one or several `go test -json` runs and prints
// what a developer wants to know: one line for each package as it ends, the
// whole output of failed tests, one line for each slow or skipped test, what
// packages print outside of tests, and at the end
//
//	N passed, N failed, N skipped
//
// A test that several runs contain counts once. It counts as skipped only if no
// run executed it. So a test that needs root may be skipped in an ordinary
// user's run, if a later run as root executes it. With -earlier FILE, testsum
// adds the events of a run before this one. It does not print that run again.
// With -skipped, testsum only lists the tests that a later run has to execute.
//
// The exit code is 1 if a test failed, if a package did not build, or if no test
// passed. With -noskip it is also 1 if a test was skipped.
//
//	go test -json ./... | go -C tools run ./testsum -noskip
package main
