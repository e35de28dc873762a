package probe

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/realpath"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/report/doctor"
)

// Machine is this machine. The zero value is ready to use; tests set the fields.
type Machine struct {
	// Proc is the directory of the proc filesystem; "" is /proc.
	Proc string
	// Limit is the deadline of a call into a filesystem; 0 is five seconds.
	Limit time.Duration
}

func (m Machine) path(name string) string { return filepath.Join(cmp.Or(m.Proc, "/proc"), name) }

func (m Machine) read(name string) ([]byte, error) { return os.ReadFile(m.path(name)) }

func (m Machine) limit() time.Duration { return cmp.Or(m.Limit, stepTimeout) }

// Mounts lists all mounts in the order of mounting, those of NFS with their counters.
func (m Machine) Mounts() ([]doctor.Mount, error) {
	b, err := m.read("self/mountinfo")
	if err != nil {
		return nil, fmt.Errorf("list the mounted filesystems: %w", err)
	}
	mounts := parseMountinfo(b)
	if b, err := m.read("self/mountstats"); err == nil {
		stats := parseMountstats(b)
		for i := range mounts {
			if mounts[i].NFS() {
				mounts[i].Stats = stats[mounts[i].Point]
			}
		}
	}
	return mounts, nil
}

// parseMountinfo reads /proc/self/mountinfo. It skips lines that it cannot read.
func parseMountinfo(b []byte) (mounts []doctor.Mount) {
	for line := range strings.Lines(string(b)) {
		m, err := vfs.ParseMount(line)
		if err != nil {
			continue
		}
		options := map[string]string{}
		for opt := range strings.SplitSeq(m.Own+","+m.Opts, ",") {
			if k, v, _ := strings.Cut(opt, "="); k != "" {
				options[k] = vfs.UnescapeMount(v)
			}
		}
		mounts = append(mounts, doctor.Mount{Point: m.Point, Type: m.Type, Source: m.Source, Options: options})
	}
	return mounts
}

// parseMountstats reads /proc/self/mountstats. The keys are mount points.
func parseMountstats(b []byte) map[string]*doctor.MountStats {
	out := map[string]*doctor.MountStats{}
	var cur *doctor.MountStats
	var waited uint64
	perOp := false
	for line := range strings.Lines(string(b)) {
		f := strings.Fields(line)
		switch {
		case len(f) > 4 && f[0] == "device":
			cur, waited, perOp = &doctor.MountStats{}, 0, false
			out[vfs.UnescapeMount(f[4])] = cur
		case cur == nil || len(f) < 2:
		case f[0] == "age:":
			cur.Age = time.Duration(number(f[1])) * time.Second
		case f[0] == "xprt:" && len(f) > 5 && f[1] == "tcp":
			cur.Connections += number(f[4])
		case f[0] == "per-op":
			perOp = true
		case perOp && len(f) >= 9 && strings.HasSuffix(f[0], ":"):
			ops, sent := number(f[1]), number(f[2])
			cur.Calls += ops
			cur.Resent += sent - min(sent, ops)
			cur.Timeouts += number(f[3])
			waited += number(f[8])
			if cur.Calls > 0 {
				cur.Wait = time.Duration(waited/cur.Calls) * time.Millisecond
			}
		}
	}
	return out
}

func number(s string) uint64 {
	n, _ := strconv.ParseUint(s, 10, 64) // a number that cannot be read counts as 0
	return n
}

// mountOf returns the mount of an absolute path without symlinks. It is the latest of
// those with the longest mount point.
func mountOf(mounts []doctor.Mount, path string) (found doctor.Mount) {
	for _, m := range mounts {
		if realpath.Within(path, m.Point) && len(m.Point) >= len(found.Point) {
			found = m
		}
	}
	return found
}

// inside lists the mounts below a path.
func inside(mounts []doctor.Mount, path string) []doctor.Mount {
	return slices.DeleteFunc(slices.Clone(mounts), func(m doctor.Mount) bool { return m.Point == path || !realpath.Within(m.Point, path) })
}
