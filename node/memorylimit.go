package node

import (
	"fmt"
	"io/fs"
	"math"
	"path"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/config"
)

// memoryBudget is how much memory this process may use.
type memoryBudget struct {
	allowed int64  // by the system, 0: any amount
	by      string // who sets that limit
	budget  int64  // what Go's runtime is to keep to, which is less
}

// goOverhead is what the data segment of an idle Go process has besides its memory in
// use: address space that is reserved and not touched. RLIMIT_DATA counts it.
const goOverhead = 224 << 20

// findMemoryBudget finds the smallest limit: of the cgroup, which is that of a container
// or a systemd unit, and of the process. system is the root directory.
func findMemoryBudget(system fs.FS, rlimit func() int64) memoryBudget {
	var m memoryBudget
	if n := cgroupLimit(system); n > 0 {
		m = memoryBudget{allowed: n, by: "the container or systemd unit (MemoryMax=)", budget: n - n/8}
	}
	if n := rlimit(); n > 0 && (m.allowed == 0 || n < m.allowed) {
		m = memoryBudget{allowed: n, by: "ulimit -d", budget: max(n/2, n-goOverhead)}
	}
	return m
}

// dataLimit returns RLIMIT_DATA, 0 for none.
func dataLimit() int64 {
	var r unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_DATA, &r); err != nil || r.Cur > math.MaxInt64 {
		return 0
	}
	return int64(r.Cur)
}

// cgroupLimit returns the smallest limit of the process's cgroup and those above it, 0 for
// none. Inside a container the path of the cgroup may not exist, and its limit is at the
// top.
func cgroupLimit(system fs.FS) (least int64) {
	groups, _ := fs.ReadFile(system, "proc/self/cgroup")
	for line := range strings.Lines(string(groups)) {
		f := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(f) != 3 {
			continue
		}
		top, file := "sys/fs/cgroup", "memory.max"
		if f[0] != "0" {
			if f[1] != "memory" {
				continue
			}
			top, file = "sys/fs/cgroup/memory", "memory.limit_in_bytes"
		}
		for dir := path.Clean("/" + f[2]); ; dir = path.Dir(dir) {
			text, _ := fs.ReadFile(system, path.Join(top, dir, file))
			n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
			// Version 1 says "no limit" with a huge number.
			if err == nil && n > 0 && n < 1<<60 && (least == 0 || n < least) {
				least = n
			}
			if dir == "/" {
				break
			}
		}
	}
	return least
}

// trouble explains that the budget is too small for the live heap. It returns "" if the
// budget is sufficient.
func (m memoryBudget) trouble(live int64) string {
	if m.allowed == 0 || live < m.budget-m.budget/5 {
		return ""
	}
	const step = 64 << 20
	need := (live*3/2 + 2*step + step - 1) / step * step
	return fmt.Sprintf("the files of this node need more memory than %s allows (%s): allow %s or more, else the daemon becomes slow and may be ended by the system",
		m.by, config.Size(m.allowed).Rounded(), config.Size(max(need, m.allowed+step)).Rounded())
}
