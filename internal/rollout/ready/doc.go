// Package ready decides whether a load balancer should send traffic to the gateway
// beside this node.
//
// A node that joins or returns becomes ready only when its gateway has the cluster's files,
// unless no better gateway is left (arrival.go).
//
// Decide is a pure function over Facts. They follow from the Evidence that package report collects. A History
// remembers what leaders have said was committed, so that the node can tell since when a
// tree has lacked something. The node's own log cannot tell this, because it is late
// itself on a slow or broken line.
//
// A LastResort overrules the reasons that held changes cause, so that they never take the last
// gateway out of the balancer. It is a pure state machine.
//
// A History is safe for concurrent use.
package ready
