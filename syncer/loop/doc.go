// Package loop decides, path by path, what a node does to keep one tree equal
// to the log.
//
// It is a three-way comparison. The ancestor is what disk and log last agreed
// on. Where only the disk differs from the ancestor, the loop proposes the
// disk's entry. Where only the log differs, the loop materializes the committed
// entry. Where both differ, the committed entry wins and the disk's content is
// kept aside.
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
// # The files
//
// loop.go takes the events, look.go asks for looks, and decide.go compares and
// chooses. offer.go has the way up to the log, and follow.go and apply.go the way down
// to the disk. order.go, together.go and links.go see to it that a gateway meets what belongs
// together in the right order and at once. guard.go holds edits, deletions.go holds mass
// deletions, moves.go tells these from moves, and unsent.go judges again what has had to
// wait. cover.go holds files that are out of sight. refusal.go keeps what a gateway does
// to artifacts that it refuses. rule.go carries out what operators decide.
// root.go is about a lost root, unread.go about directories that cannot be read,
// edits.go about trees that take no edits, check.go about edits that the check of the
// settings refuses, and shared.go about a directory that several nodes have in common.
// placement.go says which files the disk has.
// tally.go counts the works, notes.go keeps an index of the notes, and notesum.go sums them up.
package loop
