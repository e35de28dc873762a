// Package daemontest drives real processes in tests. It starts and stops daemons, runs commands,
// reserves ports, reads the end of a log, and waits for conditions that no event reports.
//
// Only tests import it.
package daemontest
