package wso2

import (
	"cmp"
	"maps"
	"slices"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
)

// withUnloaded adds the files that have changed since the start of a gateway that has neither hot deployment nor a readable log.
// Without a pid file it adds none, because nothing would show the restart.
func (f *follower) withUnloaded(r artifact.Report) artifact.Report {
	started := f.settings.started
	if f.settings.timers.HotDeployment || started.IsZero() || f.isStopped() {
		return r
	}

	if len(f.facts.Commits) > 0 {
		f.noteAllAsOthers()
	}
	for _, p := range slices.Sorted(maps.Keys(f.commits.others)) {
		change := f.commits.others[p]
		if cmp.Or(change.written, change.found).After(started) {
			r.Add(artifact.Item{Path: string(p), Revision: change.revision}.UntilRestart())
		}
	}
	return r
}

// noteAllAsOthers counts each file of the newest commits as one about which the log does not tell.
func (f *follower) noteAllAsOthers() {
	for _, commit := range f.facts.Commits {
		for _, change := range commit.Changes {
			isFile := change.New.IsLeaf() || change.Old.Entry.IsLeaf()
			if isFile && !f.tree.Ignore.Match(change.Path, false) {
				f.commits.others = remember(f.commits.others, change.Path, otherChange{revision: commit.Revision, found: f.facts.Now})
			}
		}
	}

	_ = f.tree.Use(func(root vfs.FS) error { // without the disk's times, those of the looks count
		f.commits.dateOthers(root)
		return nil
	})
}
