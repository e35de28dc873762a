// Package transfer copies files with the policy of rsync, on one machine or between two.
//
// The sender lists its entries. The receiver checks the list, looks at the destination, asks for the sums that it needs
// to decide, and then for content. It stages and flushes all content, saves what would be lost, renames the new
// files into place, and deletes last. It follows no link below the destination, unless -K asks for it.
//
// The command calls Local or Remote, and the other host calls Serve. Either end can be the receiver.
//
// Files: session.go and stream.go are the protocol. expand.go, scan.go and send.go are the sender. receive.go leads
// through the receiver's steps, which are check.go, destination.go, survey.go, plan.go, guard.go, stage.go, save.go and
// place.go. check.go, plan.go and guard.go are pure. records.go has what is remembered between runs, mounts.go
// notices a missing mount by it, and pushed.go takes it over from pushes. resume.go continues after a cut. save.go and
// backup.go keep old files through keep.go, and restore.go brings saved ones back. forced.go and forcedpush.go serve
// the forced command of a key, and confine.go opens paths for it.
package transfer
