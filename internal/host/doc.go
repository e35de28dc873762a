// Package host asks the kernel and the machine. It has no code of its own.
//
//	access       owners and groups by name; keeps a copy from being more open than its original
//	account      users and groups, also through getent
//	directio     writes large files past the page cache
//	freeport     reserves ports of loopback, for the demo and for tests
//	fsuser       which user can use a directory on NFS; lets root act as that user
//	hookservice  runs the checks and reloads that the daemon's own unit may not run
//	mounttable   follows a path without touching a file system that may hang
//	oldkernel    fallbacks for system calls that a kernel lacks or a filter denies
//	platform     the way to the network, file events and processes, which a test can replace
//	redirect     leads the absolute paths in the copy of a tree into that copy, where no mount can
//	reserve      the space that stays free on the disk of a tree
//	sandbox      starts a program with its own mounts, or with fewer rights
//	space        the free space of a disk, within the quota of this process
//	system       the installed programs, the processes and the systemd units
//	timerslack   lets the kernel fire the daemon's timers together, and keeps that from its children
//	vfs          file operations that cannot leave one directory
//	workers      finds a gateway's master, and whether it has replaced its workers after a reload
package host
