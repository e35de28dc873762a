// Package loop decides, path by path, what a node does to keep one tree equal
// to the log.
//
// It is a three-way comparison. The ancestor is what disk and log last agreed
// on. Where only the disk differs from the ancestor, the loop proposes the
// disk's entry. Where only the log differs, the loop materializes the committed
// entry. Where both differ, the committed entry wins and the disk's content is
// saved as a conflict.
//
// The package is pure: no disk, no clock, no network. Loop.Handle takes one
// Event and the time, and returns Effects, which are data that say what is to
// be done. An executor carries them out and answers with further events.
// Package syncer is the executor for a real directory; integration/sim is one
// for simulated clusters on virtual time.
//
// One goroutine at a time may use a Loop.
//
// # The states of a path
//
// A path on which disk and log agree takes no memory here. Every other path has
// a work (work.go), which is in one of eight states (state.go):
//
//	                  ┌──────────────── look again ────────────────┐
//	                  ▼                                            │
//	  hint ──────► look due ──► looking ──► known ──► proposed ────┤
//	                  ▲                     │ ▲ ▲                  │
//	                  │                     │ │ └──── committed ───┘
//	                  ├──── waiting ◄───────┤ └─────── done ───────┐
//	                  │                     ▼                      │
//	                  └─ failed ─ fetching ──► staged ──► applying ┘
//
//	state     ends with                  and then
//	known     the decision of the path   agreement or a guard's hold: the work ends
//	                                     the disk's entry is right: proposed
//	                                     the log's entry is right: fetching, or staged without content
//	                                     another path goes first: waiting
//	look due  its time                   looking
//	looking   Looked                     known; look due if the file is busy or changed meanwhile
//	waiting   the other path, or a time  known or look due; fetching or staged once a directory is empty
//	proposed  Proposed and its revision  known; look due if it was refused or failed
//	fetching  Fetched                    staged; waiting without the content; known if the log moved on
//	staged    no other small step runs   applying; known if the log moved on
//	applying  Applied                    known; look due if the disk was not as expected
//
// A hint leads from every state to look due. For a path that is looking,
// proposed or applying it does so when that has ended.
//
// # The phases of the root
//
// The root is in one of six phases (rootstate.go):
//
//	phase       the files in the root                    next
//	member      differences are edits                    joining or rejoining, with a new root
//	joining     unknown files are held or adopted        joined; member if an operator approved the root
//	rejoining   unknown files are saved as conflicts     joined
//	recovering  records were lost: differences are held  joined; member if an operator approved the root
//	joined      all are decided                          member, once the loop is idle
//
// The sixth phase is recovering and rejoining at once. A new root leads from every phase
// to joining, or to rejoining if it is from an earlier incarnation of the cluster; a root
// that was recovering still is. In each phase the root can be lost. Then no path is
// decided until the root is back and a scan is complete.
//
// With Config.ClusterWins a run begins with two more phases, beside those above (clusterwins.go).
// The first complete scan finds the differences, and then they are restored.
//
// # The guards
//
// A guard holds a difference until its cause ends or an operator decides (rule.go). The
// guards for single paths are one ordered list of pure predicates (guard.go) over the
// facts of a path (pathfacts.go). Two guards judge many paths at once: one for mass
// deletions (deletions.go), and the check of the settings (check.go). Each held
// path has a Note (hold.go, notemap.go).
//
// # The waits
//
// An edit that no guard holds may still have to wait before it is proposed. It then has one wait, with a cause,
// a time and the path that goes first. The reasons are one ordered list of functions that change nothing (waits.go).
//
// # The way of an event
//
// loop.go takes the event, commits.go marks the paths that the log has changed, look.go
// asks for looks, and decide.go compares the three sides of each marked path. An edit goes
// to the log through offer.go and batchbuilder.go. A commit goes to the disk through
// follow.go and apply.go. Between calls, paths wait in a lookQueue, a proposalQueue, a
// fetchQueue or a stepQueue. order.go, batchwaits.go, deletionwaits.go and contentwaits.go make a gateway see
// related changes in the right order and together. replacements.go keeps old files until the new ones can be written.
// An edit that the gateway judges waits in package outbox (ownedits.go), and a batch takes each of its units whole (units.go).
// A new folder is one batch (foundfolders.go) and one Apply (comingfolders.go, folderorder.go).
// A renamed one takes its old directories along (renamedfolders.go).
// A replaced one is one batch (replacedfolders.go), whose steps wait for its big files (changingfolders.go).
// One that is too large for that keeps the order of the preset (dividedfolders.go).
//
// Special cases have files of their own: shared directories (shared.go), trees that take
// no edits (readonly.go), hidden files (cover.go), unreadable directories (unread.go),
// files that are written again with the same bytes (rewrites.go), files that may be newer than the log (unconfirmed.go),
// the saves of a gateway (gatewaysaves.go), temporary names (tempnames.go), unfinished edits (drafts.go),
// the old files of a failed file server (serverfailure.go), what has changed while the node was no member (nonmember.go),
// and the files of a joiner that have no work yet (backlog.go).
// oldfilesearch.go, oldfilerunning.go and oldfilehold.go tell a backup or an archive from edits.
package loop
