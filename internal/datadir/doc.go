// Package datadir knows the layout of a node's data directory, and the identity of its node.
//
//	node.json     this node's identity: id, cluster, trees (NodeFile)
//	joining.json  exists while the node joins a cluster (Joining)
//	peers.json    addresses of the members, a cache of package peers
//	notified.json which findings were sent to the receiver of notifications
//	seen.json     the last known state of the other members (SeenFile)
//	upkeep.json   when a command without a daemon has cleaned up last
//	recent.bin    the content that the last runs have used; it exists only between two runs
//	brief.lock    locked by a command that has started the service and will stop it
//	drained       exists from `drain --stay` until `drain --undo`
//	may-return    lets a node that has left become a member again; `up` creates it
//	lock          locked by the process that uses the directory
//	spare         room on the disk for writing node.json when the disk is full
//	raft/         the log
//	raft.diverged the last log that was not the cluster's; nothing reads it
//	lost-logs/    the states of given-up logs, until all that only they have is back (LostLog)
//	lost-files/   the files of those that have not come back, if the node lacks their tree
//	blobs/        the content
//	trees/        one file of records for each tree
//	tls/          key and certificates
//
// Small files carry a digest, so damage is reported and never read as another
// content. They are replaced as a whole: a crash leaves the old or the new file.
//
// The package also checks that the directories of a node do not overlap
// (OverlapGuard), and that the trees' directories may be used (CheckRoots).
//
// A daemon and the commands for a stopped node use it. Only the process that holds
// the lock (Dir.Lock) may write. An OverlapGuard is safe for concurrent use;
// everything else belongs to one goroutine at a time.
//
// These packages lie below it:
//
//	brief        the mark of a daemon that a command has started, and will stop again
//	datadirtest  a data directory for tests
package datadir
