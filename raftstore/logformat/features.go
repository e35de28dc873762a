package logformat

import "strings"

// CommitLocks is the format from which a commit names the locks that its author's node held.
const CommitLocks = 8

// Retries is the format from which a take-back commits innocent changes again, and a pass hands the slot to the next author.
const Retries = 8

// TreeEnds is the format from which members name their trees, and a tree ends when its last node removes it.
const TreeEnds = 8

// Handover is the format from which gateways leave the balancer for a release. From it on, fields say that a rollout
// waits at its canary, and which releases a commit takes back alone.
const Handover = 9

// FirstTreeID returns the id of the first tree that had a name. Later trees have that id, a plus sign, and a new one.
func FirstTreeID(id string) string { return strings.Split(id, "+")[0] }
