// Package linkstate measures the links to the other members, so that timeouts tell a slow link from a dead one.
//
// Package transport wraps each socket in a Conn, which notices moving bytes and a backlog. The hellos add round trips,
// and what the other end has measured. Raft, the carrier and the commands ask a Link for their deadlines.
// On a fast link, a deadline is the plain timeout.
//
// Everything is safe for concurrent use. A nil *Links knows only fast links.
package linkstate
