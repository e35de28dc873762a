package doctor

import (
	"strings"

	"github.com/gatesync/gatesync/internal/report/diagnosis"
)

// checkShare judges the directory over which content is exchanged. It finds no
// problems, only warnings, because content is pushed when the share fails.
func checkShare(s *checkBuilder, f Facts) {
	if f.Share == nil {
		return
	}
	t, seen := *f.Share, f.Cluster.Share
	const meanwhile = "; meanwhile content is pushed, and nothing waits"
	switch {
	case t.Hung != "":
		s.warn(t.Path, "check the file server and the network to it"+meanwhile, "it does not answer (%s hangs)", t.Hung)
		s.as(diagnosis.ShareUnusable)
		return
	case t.Err != "":
		s.warn(t.Path, "mount it"+meanwhile, "it cannot be used: %s", t.Err)
		s.as(diagnosis.ShareUnusable)
		return
	}
	if !t.Mount.Network() {
		s.warn(t.Path, "mount the share of the other members there, or remove `share` from gatesync.yaml",
			"it is on a filesystem of this machine (%s), which no other member sees", t.Mount.Type)
	}
	if t.Trial != nil {
		if bad, failed := t.Trial.Failed("make a directory", "create", "write", "flush", "read back", "rename", "remove"); failed {
			s.warn(t.Path, "make it writable for the daemon's user, and make room there"+meanwhile, "%s: %s", bad.Op, bad.Err)
		}
	}
	switch {
	case seen == nil && f.Cluster.Running:
		s.warn(t.Path, "restart the daemon", "the daemon was started before the settings named it, and does not use it")
	case seen != nil && !seen.Well:
		s.warn(t.Path, "see `gatesync status`"+meanwhile, "the daemon does not use it: %s", seen.Why)
		s.as(diagnosis.ShareUnusable)
	case seen != nil && len(seen.Members) == 0 && len(f.Cluster.Members) > 0:
		s.warn(t.Path, "mount the same directory on the other members, and name it in their gatesync.yaml (share:)", "no other member sees it")
	case seen != nil:
		s.note(t.Path, "also seen by %s", strings.Join(seen.Members, ", "))
	}
}
