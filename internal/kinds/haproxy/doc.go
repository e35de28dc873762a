// Package haproxy has what gatesync assumes about HAProxy. It has no shared state.
//
// A test in brackets shows the assumption on the real program. Those of guides and gateways are below integration,
// and those of workers in internal/host/workers.
//
// # Installation (find.go)
//
//   - `haproxy -v` prints the version. The options -f of the unit haproxy, or of the running process, name the
//     configuration. The option -p or the keyword pidfile names the pid file. (guides.TestHAProxy)
//
// # Files (conf.go)
//
//   - A directory after -f stands for its files *.cfg. (gateways.TestHAProxy)
//   - HAProxy also reads the files that its keywords name, and keys and OCSP answers beside a certificate. Lua code may
//     read any file. It reads nothing between reloads. (no test on the real program; kinds.TestReadsAny has the rules)
//   - A job on each machine saves an OCSP answer in NAME.ocsp, and hands it over through the socket. HAProxy accepts that only
//     if it has loaded such a file, so a new machine needs one. (no test on the real program; loop has the rules)
//   - The files of server-state-file and stats-file have the state of one machine. HAProxy starts without them.
//
// # Its test (check.go)
//
//   - `haproxy -c` with the options, the environment and the directory of the running process accepts the files that a
//     reload accepts, except for a port that is in use. (guides.TestCheckAgreesWithHAProxy)
//
// # What it has loaded (processes.go)
//
//   - A master reloads on SIGUSR2, and loses a signal that comes during a reload. After a good reload it has a new
//     worker. (workers.TestReloadOfRealGateways)
//   - Up to version 3.0 the master reads the files and opens the ports. From 3.1 on its new child does, and exits if that fails.
//     In all versions, a process handles SIGTTOU only once its ports are open. (workers.TestAChildThatStillStartsIsNoReload
//     has the rules; TestReloadOfRealGateways shows them on the haproxy that is first in PATH)
//   - Without a master, a new process takes over with -sf, and its exit code is the result.
//
// # What can be asked (sites.go, conditions.go, access.go, package webprobe)
//
//   - A frontend in mode http answers at its bind addresses: for its monitor-uri, and for its backends.
//     A status from 500 is a failure. (guides.TestHAProxy)
//   - The host and the path in a condition or a map lead to its backend. A section has the last defaults, or those that it names.
//     Two frontends can bind one address, and then share its connections. (no test on the real program; conf_test.go has the rules)
//   - A frontend in mode tcp is never asked, because a database may lock out a client that only connects.
package haproxy
