// Package probe collects facts about this machine for package doctor: what the
// kernel says about mounts and limits, what the data directory and the directories of
// the trees look like, and which file operations work there.
//
// The trials use a directory of their own under .gatesync in the root of the tree,
// and remove it. Every call into a filesystem has a deadline. A call that hangs keeps
// its goroutine, because nothing in a process can end it, and the hang itself is the
// fact. The command `gatesync doctor` uses this package. Machine is a value, and all
// its methods may run at the same time.
package probe
