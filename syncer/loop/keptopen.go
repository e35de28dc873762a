package loop

import (
	"cmp"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/openfile"
)

// openFiles has the files that the last look has found open for writing.
type openFiles map[manifest.Path]openFile

type openFile struct {
	ino          uint64
	since        time.Time // when a look first found it open, and not empty like a lock; zero: none has
	restingSince time.Time // since when all looks have found it Resting; zero: the last one has not
}

// hasWriter reports whether a program has the file open for writing. No other busy look has a stamp.
func (obs Observation) hasWriter() bool { return obs.Result == Busy && obs.Stamp.Ino != 0 }

// looked records a look. An empty file is a lock and does not count, unless it hides committed content.
func (o openFiles) looked(obs Observation, committed *manifest.Manifest, now time.Time) {
	if !obs.hasWriter() {
		delete(o, obs.Path)
		return
	}

	before := o[obs.Path]
	file := openFile{ino: obs.Stamp.Ino}
	if before.ino != file.ino {
		before = file
	}
	if obs.Stamp.Size > 0 || committed.Entry(obs.Path).Size > 0 {
		file.since = cmp.Or(before.since, now)
	}
	if obs.Resting {
		file.restingSince = cmp.Or(before.restingSince, now)
	}
	o[obs.Path] = file
}

// mayCloseSoon reports whether commands that wait for an open file go on waiting.
func (o openFiles) mayCloseSoon(p manifest.Path, now time.Time) bool {
	return now.Sub(o[p].since) < openfile.WaitTimeout
}

// mayCompleteSoon reports whether an open document may only lack its rest. One that never rests does not count.
func (o openFiles) mayCompleteSoon(p manifest.Path, now time.Time) bool {
	return now.Sub(o[p].restingSince) < openfile.WaitTimeout
}

// pause shortens the rest before the next look at an open file, so that it ends when a command or a warning depends on it.
func (o openFiles) pause(p manifest.Path, rest time.Duration, now time.Time) time.Duration {
	since := o[p].since
	if since.IsZero() {
		return rest
	}
	for _, limit := range []time.Duration{openfile.WaitTimeout, openfile.WarnAfter} {
		if left := limit - now.Sub(since); left > 0 {
			return min(rest, left)
		}
	}
	return rest
}

// openFor returns those of some busy paths that have been open for at least this long.
func (o openFiles) openFor(least time.Duration, busy []Trouble, now time.Time) (paths []manifest.Path) {
	for _, b := range busy {
		if since := o[b.Path].since; !since.IsZero() && now.Sub(since) >= least {
			paths = append(paths, b.Path)
		}
	}
	return paths
}
