package doctor

import "fmt"

const (
	// spareWatches is about as many watches as the user's other programs need.
	spareWatches = 8192
	// minInstances is a limit at which the next program that watches files may fail.
	minInstances = 16
	// minOpenFiles is too few for the connections of a large cluster, the packs of the
	// blob store and the files that are being read and written.
	minOpenFiles = 1024
)

func checkLimits(s *checkBuilder, f Facts) {
	dirs, atLeast := 0, ""
	for _, t := range f.Trees {
		dirs += t.Dirs + 1
		if t.DirsPart {
			atLeast = "at least "
		}
	}
	l := f.Limits
	if need := int64(dirs + spareWatches); l.Watches > 0 && l.Watches < need {
		remedy := fmt.Sprintf("sysctl -w fs.inotify.max_user_watches=%d, and the same in /etc/sysctl.d", max(524288, 2*need))
		if int64(dirs) >= l.Watches {
			s.warn("fs.inotify.max_user_watches", remedy, "%d watches for %s%d directories: changes in the other directories are found only by scans, seconds later", l.Watches, atLeast, dirs)
		} else {
			s.warn("fs.inotify.max_user_watches", remedy, "%d watches for %s%d directories: few are left for other programs of this user", l.Watches, atLeast, dirs)
		}
	}
	if l.Instances > 0 && l.Instances < minInstances {
		s.warn("fs.inotify.max_user_instances", "sysctl -w fs.inotify.max_user_instances=128, and the same in /etc/sysctl.d", "this user may have %d of them, and gatesync needs one per tree", l.Instances)
	}
	if l.OpenFiles > 0 && l.OpenFiles < minOpenFiles {
		sev := s.warn
		if l.OpenFiles < 256 {
			sev = s.problem
		}
		sev("open files", "LimitNOFILE=65536 in the daemon's unit, or `ulimit -n 65536` before it starts", "the %s may open %d files", l.Of, l.OpenFiles)
	}
}
