package standby

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
)

const (
	// probeTimeout is how long a step waits for its probe.
	probeTimeout = time.Second
	// maxProbeNames is how many entries a probe lists to tell whether a directory is empty.
	maxProbeNames = 16
)

// sample is the raw result of a probe.
type sample struct {
	vfs.DirProbe
	submount manifest.Path // that was probed; "" for the directory itself
	missing  bool          // the mount answers, and does not have the directory
	orphan   bool          // the directory above it is missing, too
	err      error         // the mount does not answer
}

// prober probes one directory. While a probe hangs it starts no other, unless the directory is
// mounted anew. So a mount that hangs costs one thread.
type prober struct {
	dir       string
	submounts manifest.Subtrees // are probed instead of dir
	gate      *vfs.Gate
	late      atomic.Pointer[sample] // an answer that came after its timeout
}

func newProber(dir string) *prober {
	return &prober{dir: dir, gate: vfs.NewGate(dir).WithPatience(probeTimeout, probeTimeout)}
}

// probe returns within probeTimeout. A late answer counts, because a slow server has not failed.
func (p *prober) probe() sample {
	if late := p.late.Swap(nil); late != nil {
		return *late
	}
	s, err := vfs.Pass(p.gate, "probe", p.read, func(late sample) { p.late.Store(&late) })
	if err != nil {
		return sample{err: err}
	}
	return s
}

// read probes the directory, or the nearest one above it that exists. Of several submounts all must
// answer, and the last one is judged.
func (p *prober) read() (s sample, err error) {
	for _, s.submount = range p.submounts.List() {
		if s.DirProbe, err = vfs.ProbeDir(filepath.Join(p.dir, string(s.submount)), maxProbeNames); err != nil {
			break
		}
	}
	if p.submounts != "" {
		return s, err
	}
	for dir := p.dir; ; dir, s.missing, s.orphan = filepath.Dir(dir), true, s.missing {
		s.DirProbe, err = vfs.ProbeDir(dir, maxProbeNames)
		if absent := errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR); !absent || dir == filepath.Dir(dir) {
			return s, err
		}
	}
}

// empty reports whether the directory has nothing that a gateway could read.
func (s sample) empty() bool {
	return s.missing || !slices.ContainsFunc(s.Names, func(name string) bool {
		return name != manifest.MarkerDir && name != "lost+found" && !strings.HasPrefix(name, ".nfs")
	})
}

// remote reports whether a file server has answered. An automount point without its mount is none.
func (s sample) remote() bool { return !s.Mount.Local() && s.Mount.Type != "autofs" }

// inUse judges the directory that the tree uses. known is the last healthy sample, or the zero value.
func (s sample) inUse(known sample, tree TreeFacts) Health {
	remounted := known.Mount.ID != 0 && s.Mount.ID != known.Mount.ID
	switch {
	case s.err != nil:
		return Unreachable
	case remounted && (known.remote() && !s.remote() || !s.missing && s.Identity.DiffersFrom(known.Identity)):
		return Unmounted
	case tree.Deploying && !s.orphan: // its programs may empty or replace the directory
		return Healthy
	case s.missing || s.empty() && tree.HasFiles:
		return Empty
	case tree.Rejected:
		return Replaced
	}
	return Healthy
}

// left judges the directory that the tree has left for its copy. An empty local directory may be
// a bare mount point, so it does not count as the mount's return.
func (s sample) left(wasRemote bool) Health {
	switch {
	case s.err != nil:
		return Unreachable
	case !s.remote() && (wasRemote || s.empty()):
		return Unmounted
	case s.empty():
		return Empty
	}
	return Healthy
}
