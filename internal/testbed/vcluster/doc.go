// Package vcluster runs a cluster of real daemons in one test, on the virtual machines of package vhost.
//
// Each daemon is started with `gatesync up`, and each command goes through the command line. So the settings are those
// that users get. A gateway is a model behind the hooks. Only tests use this package.
//
// The test's own goroutine adds nodes, switches their power and makes their snapshots. All else is safe for concurrent use.
package vcluster
