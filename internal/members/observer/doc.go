// Package observer gives the log to nodes that take no part in Raft.
//
// Such a node is called an observer. It receives the log from a parent, which is a
// member of Raft or another observer. So the observers of a cluster form a tree, and
// no node has more than FeedChildren children.
//
//   - Feeder is the upper end: it sends the log to this node's children.
//   - Receiver is the lower end: it finds a parent, takes what it sends, and looks for
//     another parent when that one is silent or hears from no leader any more.
//   - Forwarder carries commands to the leader, through the parent where the leader
//     cannot be reached.
//   - Role knows whether this node is an observer, also before its log is read.
//
// Package node has all four on every node, because a member of Raft can become an
// observer at any time, and the reverse. Everything but Receiver.Run and Role.Save is
// safe for concurrent use.
package observer
