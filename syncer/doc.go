// Package syncer keeps one directory equal to the log, and proposes the edits that
// are made in it.
//
// A Syncer is the executor of the pure loop of package syncer/loop. The loop
// decides which paths to look at, what to propose and which steps to take. The
// Syncer does that with the real disk (package syncer/worktree), blob store,
// carrier and log, and answers the loop with events. It promises:
//   - The loop never waits. Everything slow, such as reading files or a mount that
//     hangs, happens in other goroutines.
//   - No event is needed for correctness. A lost file event costs time until the
//     next scan, which compares the whole tree.
//   - Answers about a root that was lost never reach the loop.
//   - On a shared mount, only the steward writes to the directory.
//
// Package node opens one Syncer for each tree. It calls Open, Run and Close in this
// order. Any number of goroutines may call all other methods at any time.
//
// # The files
//
// syncer.go has the goroutine that owns the loop, and inbox.go its queue of events.
// watch.go (with notifier.go and echofilter.go) and scan.go find paths that may differ.
// lookers.go, propose.go, fetch.go and lanes.go carry out the loop's effects. guardroot.go
// looks for a lost root. commits.go reads the log, less often under load (committhrottle.go).
//
// mountdetector.go finds out whether other nodes have the same directory, by the
// rules of mountview.go. stewardship.go makes sure that one node at a time writes
// there, and inherit.go collects what removed nodes have left.
//
// check.go asks the check of the settings before a proposal.
//
// status.go, differences.go, verify.go and settle.go answer the node, and rule.go
// carries out operators' decisions.
//
// These packages lie below it:
//
//	deletions  how many files a gateway loses by a change, and whether the deletions are held
//	deploy     makes one revision of what programs write into a tree, or puts the tree back
//	loop       decides, path by path; no disk, clock or network
//	lostedit   which edits that were taken back or overwritten a command reports, and fails for
//	obsolete   ends the transfer of content that no path needs any more
//	oldfiles   tells edits from a restored backup and from a new installation
//	openfile   when a file that stays open for writing is complete
//	operation  which operations on a tree run together, wait, or cancel each other
//	outbox     the edits that wait for their gateway, and the units in which edits leave
//	product    recognizes a new installation of a gateway, and decides about the files of another version
//	repair     why a change is held, and which held changes a repair must not spread
//	rules      the cluster's rules of a tree, and how they combine with a node's settings
//	tempname   the names that programs use while they write
//	treelink   translates links between connected trees
//	worktree   looks at a directory and changes it safely
package syncer
