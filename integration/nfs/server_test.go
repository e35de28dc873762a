package nfs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// server is the NFS server of the guest's kernel. It exports the directory share of its own
// ext4 file system. Each subtest uses its own directory there, so that it does not find files
// of another one.
type server struct {
	b     *bed
	addr  string
	image string // file with the disk, which has only flushed data
	cuts  int
	off   bool // the power is off
}

const (
	serverAddr = "10.99.0.254" // until move changes it
	disk       = "/srv"
	share      = disk + "/share"
	diskSize   = 256 << 20

	writable = "rw,sync,no_root_squash,no_subtree_check,fsid=0,insecure"
	squashed = "rw,sync,root_squash,no_subtree_check,fsid=0,insecure"
	readOnly = "ro,sync,no_root_squash,no_subtree_check,fsid=0,insecure"
)

func newServer(b *bed) *server {
	b.t.Helper()
	s := &server{b: b, addr: serverAddr, image: "/tmp/disk-0"}
	f, err := os.Create(s.image)
	b.check(err)
	b.check(errors.Join(f.Truncate(diskSize), f.Close()))
	b.must("mkfs.ext4", "-q", "-F", "-m", "0", s.image)
	s.mountDisk()
	for _, dir := range []string{share, disk + "/clients"} {
		b.check(os.MkdirAll(dir, 0o777))
	}
	b.check(os.Chmod(share, 0o777))
	s.bindClients()
	b.must("sync")
	b.must("rpcbind")
	b.must("rpc.statd", "--no-notify")
	s.export(writable)
	s.start()
	b.must("rpc.mountd")
	return s
}

// mountDisk mounts the disk so that only flushed data reaches it.
func (s *server) mountDisk() {
	s.b.t.Helper()
	s.b.must("mount", "-t", "ext4", "-o", "loop,data=writeback,noauto_da_alloc,commit=300", s.image, disk)
}

// bindClients stores the server's records about its clients on its disk, because it needs them
// after a reboot.
func (s *server) bindClients() {
	s.b.must("mount", "--bind", disk+"/clients", "/var/lib/nfs/nfsdcltrack")
}

// path returns a path on the server's own disk.
func (s *server) path(elem ...string) string {
	return filepath.Join(append([]string{share}, elem...)...)
}

// dir creates an exported directory.
func (s *server) dir(name string) string {
	s.b.t.Helper()
	s.b.check(os.Mkdir(s.path(name), 0o777))
	s.b.check(os.Chmod(s.path(name), 0o777))
	return name
}

// start starts the threads of the server. After a stop, NFSv4 has a grace period of ten
// seconds, in which clients reclaim their state and cannot open other files.
func (s *server) start() {
	s.b.t.Helper()
	s.b.must("rpc.nfsd", "-G", "10", "-L", "10", "8")
}

// stop ends the threads of the server, so that it no longer answers.
func (s *server) stop() {
	s.b.t.Helper()
	s.b.must("rpc.nfsd", "0")
}

// vanish takes the server off the network and stops it, so that clients get not even a refusal.
// The test can change its disk until it calls reappear.
func (s *server) vanish() {
	s.b.t.Helper()
	s.off = true
	s.b.must("ip", "addr", "del", s.addr+"/24", "dev", "br0")
	s.stop()
}

func (s *server) reappear() {
	s.b.t.Helper()
	s.start()
	s.b.must("ip", "addr", "add", s.addr+"/24", "dev", "br0")
	s.off = false
}

// export changes the options of the exported share.
func (s *server) export(options string) {
	s.b.t.Helper()
	s.b.must("exportfs", "-o", options, "*:"+share)
	s.b.must("exportfs", "-f")
}

// unexport removes the share, so that the file handles of clients become stale.
func (s *server) unexport() {
	s.b.t.Helper()
	s.b.must("exportfs", "-u", "*:"+share)
	s.b.must("exportfs", "-f")
}

// replace replaces an exported directory by a copy, as after a restore from a backup. All
// paths exist, but the file handles of clients are stale for good, so that they must mount
// again. No gateway may write during the copy.
func (s *server) replace(name string) {
	s.b.t.Helper()
	s.unexport()
	defer s.export(writable)
	old := s.path(name) + ".old"
	s.b.check(os.Rename(s.path(name), old))
	s.b.must("cp", "-a", old, s.path(name))
	s.b.check(os.RemoveAll(old))
	s.b.must("sync", "-f", disk) // no client flushes what the server itself has written
}

// fill uses up the space of the server's disk, and empty frees it again.
func (s *server) fill() (empty func()) {
	s.b.t.Helper()
	ballast := disk + "/ballast"
	f, err := os.Create(ballast)
	s.b.check(err)
	var st unix.Statfs_t
	s.b.check(unix.Fstatfs(int(f.Fd()), &st))
	if size := int64(st.Bavail)*st.Bsize - 4<<20; size > 0 {
		s.b.check(unix.Fallocate(int(f.Fd()), 0, 0, size))
	}
	// The rest is filled in small steps, because the file system needs some space for itself.
	for err == nil {
		_, err = f.Seek(0, 2)
		if err == nil {
			_, err = f.Write(make([]byte, 64<<10))
		}
		if err == nil {
			err = f.Sync()
		}
	}
	if !errors.Is(err, unix.ENOSPC) {
		s.b.t.Fatalf("filling the server's disk: %v", err)
	}
	_ = f.Close()
	return func() {
		s.b.t.Helper()
		s.b.check(os.Remove(ballast))
		s.b.must("sync", "-f", disk)
	}
}

// cutPower turns the server off and on again. Its disk then has only the data that was flushed
// before.
//
// The guest has only one kernel, so this simulates a power cut. First the server loses its
// address, so that none of its answers reaches a client any more. Then its threads end, and
// the file with its disk is replaced by a copy. Only flushed data is in that file (mountDisk).
// Data that is flushed within these milliseconds survives although no client got an answer, as
// if a server lost its network before its power. The hosts still reach each other.
func (s *server) cutPower() {
	s.b.t.Helper()
	s.powerOff()
	s.powerOn()
}

// powerOff is the first half of cutPower. The server is away until powerOn.
func (s *server) powerOff() {
	s.b.t.Helper()
	s.vanish()
	s.cuts++
	saved := fmt.Sprintf("/tmp/disk-%d", s.cuts)
	s.b.must("cp", "--sparse=always", s.image, saved)
	// The export and a bind mount keep the old disk busy, so it is unmounted lazily.
	_, _ = command("exportfs", "-f")
	s.b.must("umount", "-l", "/var/lib/nfs/nfsdcltrack")
	s.b.must("umount", "-l", disk)
	s.b.check(os.Remove(s.image))
	s.image = saved
}

func (s *server) powerOn() {
	s.b.t.Helper()
	s.mountDisk()
	s.bindClients()
	s.export(writable)
	s.reappear()
}

// move gives the server another address, as if a new server had the same files. Mounts of the
// old address never answer again.
func (s *server) move(addr string) {
	s.b.t.Helper()
	// The old address is removed first, because addresses that were added later would be removed
	// with it.
	s.b.must("ip", "addr", "del", s.addr+"/24", "dev", "br0")
	s.b.must("ip", "addr", "add", addr+"/24", "dev", "br0")
	s.addr = addr
}
