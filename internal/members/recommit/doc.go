// Package recommit is the one way back for a node that has given up its log.
//
// Machines that are restored from snapshots can elect a leader before the intact member is back. That member then gives up its log,
// because Raft has only one. So does the loser of a fork, and a node that joins again with a credential. Each of them saves the state of
// that log (datadir.LostLog), and keeps the records of its trees. Once it has read the cluster's log, it compares the two:
//
//  1. Who may enter returns first: revocations, removals and the CA. Then come the trees, the rules and the targets.
//  2. Each lost revision returns whole, or becomes saved copies. All that return are one revision for each tree.
//  3. The records of each tree get the revisions of the cluster's log.
//
// The trees open after that. So the gateway never gets the old files, and an edit that was made meanwhile is an ordinary one.
//
// With `recover` and `restore-cluster`, an operator has chosen the state. Only what narrows the access returns there.
//
// Each step follows from the two states alone, so a crash or a second returning member repeats nothing.
// decide.go, files.go and copies.go carry out what the other files decide. Package node calls Run once for each start.
package recommit
