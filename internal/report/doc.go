// Package report reports the state of a node.
//
//   - Hello is what the node says about itself to other members, once a second.
//   - Status is what `gatesync status` shows.
//   - State and Unready answer the HTTP port, for /metrics and /readyz.
//   - SeenNow is what the node saves in seen.json.
//
// A Report only reads the parts of the node. It bounds its questions to the trees, because
// a tree whose mount hangs does not answer.
//
// Package node makes one Report before anything runs. All methods are safe
// for concurrent use.
//
// These packages lie below it:
//
//	diagnosis  judges a node and its cluster, as findings with stable codes and remedies
//	doctor     what is wrong around a node, judged from facts
//	notify     tells a webhook or a command when a finding begins and ends, once for the cluster
//	overview   gathers what the page and `top` show
//	public     what the page, notifications and the log show without a sign-in
//	why        explains what keeps a path from being the same everywhere
package report
