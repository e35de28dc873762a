package probe

import (
	"strconv"
	"strings"
	"syscall"

	"github.com/gatesync/gatesync/internal/report/doctor"
)

// Limits reads the kernel's limits for the process pid, or for this process when pid
// is 0.
func (m Machine) Limits(pid int) doctor.Limits {
	l := doctor.Limits{
		Watches:   m.sysctl("max_user_watches"),
		Instances: m.sysctl("max_user_instances"),
		Queued:    m.sysctl("max_queued_events"),
		Of:        "shell",
	}
	who := "self"
	if pid != 0 {
		who, l.Of = strconv.Itoa(pid), "daemon"
	}
	b, _ := m.read(who + "/limits") // an unknown limit is 0
	for line := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(line, "Max open files"); ok {
			if f := strings.Fields(rest); len(f) >= 2 {
				l.OpenFiles, l.OpenHard = limit(f[0]), limit(f[1])
			}
		}
	}
	return l
}

func (m Machine) sysctl(name string) int64 {
	b, _ := m.read("sys/fs/inotify/" + name) // an unknown limit is 0
	return int64(number(strings.TrimSpace(string(b))))
}

func limit(s string) int64 {
	if s == "unlimited" {
		return 1 << 40
	}
	return int64(number(s))
}

// Owner returns the user of a process, 0 when there is no such process.
func (m Machine) Owner(pid int) uint32 {
	var st syscall.Stat_t
	if syscall.Stat(m.path(strconv.Itoa(pid)), &st) != nil {
		return 0
	}
	return st.Uid
}
