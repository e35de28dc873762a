// Package web answers load balancers and Prometheus over HTTP: /healthz (the daemon
// runs), /readyz (the trees of this node are current enough to serve from) and
// /metrics. It also serves the status page, which is package page.
//
// It promises present figures, because it asks a Source for the State at each request
// and keeps nothing. Package node implements Source and runs the Server, by default on
// the loopback address. Requests are answered at the same time, so a Source has to be
// safe for concurrent use. A client that is slow or hangs holds up neither the others
// nor the end of the daemon.
//
// These packages lie below it:
//
//	action   previews and carries out what the buttons of the page do
//	browse   files, history, differences and the lists of other nodes, for the status page
//	page     the status page
//	session  the links of `gatesync open`, and the sessions that they begin
package web
