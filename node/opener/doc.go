// Package opener opens the trees of the settings and runs them.
//
// A tree that is new has to be agreed with the cluster first: the first node that proposes
// it has made it, and all others join it. Each tree works on its own, so a mount that hangs
// delays no other tree. ReadAhead reads the records of all trees while the node reads its log.
//
// The package also connects a syncer with the log. CountedLog counts the results of its
// changes, and mounts.go answers what the log knows about shared mounts.
//
// Package node makes one Opener and calls Start, Run and Hurry. Apply (apply.go) opens, closes and
// reopens trees when their settings change.
package opener
