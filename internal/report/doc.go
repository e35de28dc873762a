// Package report is the room for the question: what are people told? It has no code of its own.
//
//	browse     files, history, differences and the lists of other nodes, for the status page
//	diagnosis  judges a node and its cluster, as findings with stable codes and remedies
//	notify     tells a webhook or a command when a finding begins and ends, once for the cluster
//	public     what the page, notifications and the log show without a sign-in
//	session    the links of `gatesync open`, and the sessions that they begin
package report
