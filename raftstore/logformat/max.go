//go:build !gatesync_nextformat

package logformat

// Max is the newest format that this build understands.
const Max = 10
