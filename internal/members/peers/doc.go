// Package peers knows which members are alive, and at which address.
//
// Heartbeats says hello to the members once a second and remembers what each last
// said of itself. Members of Raft say hello to each other. An observer (a node
// outside Raft) says hello to the node that feeds it, and what is known of the others
// is relayed along that way (relay.go), with an extra hello when an observer has loaded
// a revision (acknowledge.go). Book remembers the addresses, so that a node
// finds the others when all of them come back at once. Seeds are fixed addresses to
// try when too few members answer. Announcer makes the log say what is true of this
// node. Seen keeps what has to outlive the daemon.
//
// Reports by other members never replace the state that a member reports itself.
// Everything that comes from another node is bounded and made printable here.
//
// Package node starts the Run of each; packages leader and api ask Heartbeats. All
// methods but Run are safe for concurrent use.
package peers
