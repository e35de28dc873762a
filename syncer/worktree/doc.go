// Package worktree looks at one directory and changes it safely.
//
// A Tree is a directory together with its records: the entries on which disk and
// log last agreed (the ancestor), the saved conflicts, and the plan
// of the changes that are under way. It promises:
//   - Look reads a file only while no program has it open for writing. It reports
//     a file that changed during the look as busy.
//   - Apply moves content into place whole. It checks each file that it displaces,
//     and keeps it if it is not the expected one.
//   - After a crash or a power cut, Open completes or undoes what was begun.
//   - Nothing changes in a root that is missing or unknown. Root checks
//     the directory before and after each piece of work.
//
// The package decides nothing. Package syncer carries out the decisions of its
// loop with a Tree. Package fallback/target brings a directory to the state of a
// push with a Target, which is a Tree without a loop. Any number of goroutines may
// call a Tree at the same time. A Target is for one goroutine at a time.
//
// # On disk
//
// The records name the root's directory. A local root has its marker in an extended
// attribute, and any other root in .gatesync/. New files are staged on the file
// system of the root, beside the root where possible (see package vfs). The
// records are one file in the data directory, with the buckets that record.go
// names. The journals lie beside it.
//
// # The files
//
// look.go looks at a path, and lookshared.go does so on a shared mount.
// materialize.go carries out a group of steps with stage.go, fill.go, swap.go and
// remove.go. plan.go recovers after a crash. quarantine.go judges displaced files,
// and conflicts.go keeps their content. root.go lends out the root, findroot.go
// recognizes it, marker.go reads and writes its marker, and beat.go repairs that.
// record.go, persist.go and codec.go save the records, and ahead.go reads them early.
// journal.go, sentjournal.go, stepjournal.go and stepreplay.go have what a crash keeps from reaching the records.
// target.go is for pushes, lister.go lists the tree for them and for scans, and arrived.go
// takes in their large files. copy.go is for the directories that a tree moves between.
package worktree
