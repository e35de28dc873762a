package doctor

import (
	"fmt"
	"strings"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
)

func checkData(s *checkBuilder, f Facts) {
	d := f.Data
	if d.Err != "" {
		s.problem(d.Path, "name the right one with --data-dir, and run this as the daemon's user", "it cannot be examined: %s", d.Err)
		return
	}
	for _, part := range d.Damaged {
		s.problem(d.Path, "follow what the daemon's log and `gatesync status` say about it, and check the disk", "%s", part)
	}
	switch {
	case d.DaemonStopped:
		s.problem(d.Path, fmt.Sprintf("kill -CONT %d", d.DaemonPID), "the daemon (process %d) was stopped by a signal, so this gateway gets no changes", d.DaemonPID)
	case d.DaemonHung:
		s.problem(d.Path, "look at its log and its disks; SIGTERM ends it, also when it hangs in a dead mount", "the daemon (process %d) uses the directory and does not answer", d.DaemonPID)
	}
	if d.Mode&0o077 != 0 {
		s.problem(d.Path, "chmod 700 "+d.Path, "other users may read it (mode %s), and it contains the key of the cluster's CA", d.Mode)
	}
	if d.KeyMode&0o077 != 0 {
		s.problem(d.Path, "chmod 600 the key", "other users may read this node's private key (mode %s)", d.KeyMode)
	}
	if d.DaemonPID != 0 && d.DaemonUID != d.UID {
		s.warn(d.Path, fmt.Sprintf("chown -R it to user %d, or run the daemon as user %d", d.DaemonUID, d.UID), "the daemon runs as user %d, and the directory belongs to user %d", d.DaemonUID, d.UID)
	}
	dataMount(s, d)
	dataRoom(s, d)
}

func dataMount(s *checkBuilder, d Data) {
	switch {
	case d.Mount.Network():
		s.problem(d.Path, "stop the daemon, move the directory to a local disk, and start it there", "it is on a network filesystem (%s, %s), where a hang stops the log and a lost flush damages it", d.Mount.Type, d.Mount.Source)
	case d.Mount.Type == "tmpfs" || d.Mount.Type == "ramfs":
		s.problem(d.Path, "move it to a disk", "it is in memory (%s): after a reboot this node has forgotten its votes", d.Mount.Type)
	case strings.HasPrefix(d.Mount.Type, "fuse"):
		s.warn(d.Path, "move it to a local disk", "it is on a FUSE filesystem (%s), whose program decides whether a flush reaches the disk", d.Mount.Type)
	case d.Mount.Type == "overlay":
		s.warn(d.Path, "give the container a volume for it", "it is in the container's own layer, and is deleted with the container")
	}
	if _, ro := d.Mount.Options["ro"]; ro {
		s.problem(d.Path, "find the reason in the kernel's log (dmesg), then remount it read-write", "its filesystem is read-only")
		s.as(diagnosis.DataDisk)
	}
	if v, ok := d.Mount.Options["barrier"]; ok && v == "0" {
		s.problem(d.Path, "mount it without barrier=0", "its filesystem does not flush (barrier=0)")
	}
	if _, ok := d.Mount.Options["nobarrier"]; ok {
		s.problem(d.Path, "mount it without nobarrier", "its filesystem does not flush (nobarrier)")
	}
}

func dataRoom(s *checkBuilder, d Data) {
	switch {
	case d.Free < d.Reserve:
		s.problem(d.Path, "make room, or lower free_reserve in gatesync.yaml",
			"%s are free, less than the reserve of %s, so this node stores no new content", text.Size(d.Free), text.Size(d.Reserve))
		s.as(diagnosis.DataDisk)
	case d.Free < 2*d.Reserve:
		s.warn(d.Path, "make room", "%s are free; below %s this node stores no new content", text.Size(d.Free), text.Size(d.Reserve))
	}
	if d.Files > 0 && d.FreeFiles < 10_000 {
		s.warn(d.Path, "delete files there, or use a filesystem with more inodes", "the inodes are nearly used up: %d more files can be created", d.FreeFiles)
	}
}
