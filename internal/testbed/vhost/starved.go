package vhost

import (
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// ownThreads has a directory for each thread of this process.
const ownThreads = "/proc/self/task"

// waitedForProcessor returns how long the threads in such a directory were ready and did not run, or 0 if the kernel does not say.
// It takes no lock of the standard library, as watchClock requires.
func waitedForProcessor(threads string) time.Duration {
	var sum time.Duration
	for _, thread := range listWithoutLocks(threads) {
		// The file has the time on a processor, the time in its queue, and the number of turns.
		fields := strings.Fields(readWithoutLocks(threads + "/" + thread + "/schedstat"))
		if len(fields) < 2 {
			continue // the thread has ended
		}

		if waited, err := strconv.ParseInt(fields[1], 10, 64); err == nil {
			sum += time.Duration(waited)
		}
	}
	return sum
}

// listWithoutLocks returns the names in a directory, as far as they can be read.
func listWithoutLocks(dir string) []string {
	fd, err := unix.Open(dir, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer func() { _ = unix.Close(fd) }() // nothing was written

	var names []string
	buffer := make([]byte, 4096)
	for {
		filled, err := unix.ReadDirent(fd, buffer)
		if err != nil || filled == 0 {
			return names
		}
		_, _, names = unix.ParseDirent(buffer[:filled], -1, names)
	}
}

// readWithoutLocks returns the text of a file with one short line, or "" if it cannot be read.
func readWithoutLocks(file string) string {
	fd, err := unix.Open(file, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer func() { _ = unix.Close(fd) }() // nothing was written

	buffer := make([]byte, 256)
	filled, err := unix.Read(fd, buffer)
	if err != nil {
		return ""
	}
	return string(buffer[:filled])
}
