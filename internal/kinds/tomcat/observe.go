package tomcat

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// This file makes the observations for the verdict about each WAR, and removes the folders of retired ones.

// stopInterval is how often a Tomcat that owes something is tested for a sign of life.
const stopInterval = 2 * time.Second

// traitsOf has the traits of one version of a WAR.
type traitsOf struct {
	traits
	digest string
	since  time.Time // application.Since, so that each wait has Tomcat's present settings
}

// judgeAll gives each WAR its state. hasSpoken is set if this look has read lines of Tomcat.
func (f *follower) judgeAll(facts artifact.Facts, hasSpoken bool) {
	common := sight{now: facts.Now, delay: f.Time, heardAt: f.memory.HeardAt}
	common.isStopped = !hasSpoken && (facts.Stopped || f.memory.awaitsTomcat() && f.isStopped(facts.Now))
	common.hasPolled = f.hasPolled()
	isShared := len(f.tree.Mates()) > 0
	versions := f.versionsOfContexts()

	mayAsk := true
	for _, p := range slices.Sorted(maps.Keys(f.memory.WARs)) {
		app := f.memory.WARs[p]
		s := common
		s.deploys = f.tomcat.deploys(p) && !f.tomcat.declares(p)
		if app.isGone() {
			f.judgeDeletion(facts, p, s, isShared, hasSpoken)
			continue
		}

		t, contextPath := f.traitsOf(p), contextPathOf(folderOf(p))
		s.whyNotAsked = f.tomcat.whyNotAsked(p, t, versions[contextPath] > 1)
		if isWAR(p) {
			s.folder = f.files.folders[folderOf(p)]
			s.unpacks = f.tomcat.showsVersion(t, s.folder) && !isShared // there, another Tomcat may have unpacked it
		} else {
			s.missesChange = s.deploys && app.Replaces && !t.watchesDescriptor
			s.deploys = s.deploys && !s.missesChange
		}
		if app.owesReload() && !app.isDeploying() && s.now.Sub(app.CodeAt).Abs() >= codeRest {
			f.causeReload(p, app)
		}

		wasOwed := app.State == artifact.Pending && app.Phase == untold && app.isOwed(s)
		wasChanged := app.State == artifact.Pending && !app.IsFound
		app.look(s, func() answer {
			if !mayAsk {
				return notAsked
			}
			got := f.askAll(p, !app.hasEndedWell(s))
			mayAsk = got != overdue // one timeout is enough for a look
			return got
		})
		if wasChanged && app.State == artifact.Runs && versions[contextPath] == 1 {
			f.checkServlets(p, app, t)
		}

		if wasOwed && app.State == artifact.Unconfirmed && !s.isStopped { // the log no longer tells
			f.memory.HeardAt = time.Time{}
		}
	}
}

// hasPolled reports whether Tomcat has looked for changes since the last look. It watches that only while something is awaited.
func (f *follower) hasPolled() bool {
	switch {
	case f.tomcat.err != nil || !f.memory.awaitsTomcat():
		f.polls.close()
	case f.polls.dir == "":
		dir := f.tomcat.descriptorDir()
		closeLate := func(w pollWatch) { w.close() }
		f.polls, _ = vfs.Pass(f.base, "watch", func() (pollWatch, error) { return watchPolls(dir), nil }, closeLate) // or it watches nothing
	}
	return f.polls.hasPolled()
}

// showsVersion reports whether Tomcat unpacks a WAR with some traits, and writes a tracker.
// Without its settings, only a tracker shows that.
func (in installation) showsVersion(t traits, dir folder) bool {
	writesTrackers := in.err == nil && !in.conf.lacksTrackers
	return !t.staysPacked && (writesTrackers || dir.hasTracker())
}

// versionsOfContexts counts the versions that Tomcat may run under each path.
func (f *follower) versionsOfContexts() map[string]int {
	names := maps.Clone(f.files.hasWAR)
	for p := range f.memory.WARs {
		names[folderOf(p)] = true
	}
	for dir := range f.files.folders {
		names[dir] = true
	}

	versions := map[string]int{}
	for name := range names {
		versions[contextPathOf(name)]++
	}
	return versions
}

// traitsOf reads a WAR and its settings once for each wait.
func (f *follower) traitsOf(p manifest.Path) traits {
	app := f.memory.WARs[p]
	if known := f.traits[p]; known.digest == app.Digest && known.since.Equal(app.Since) {
		return known.traits
	}

	tomcat := f.tomcat
	t, err := vfs.Pass(f.base, "read", func() (traits, error) { return tomcat.settingsOf(p), nil }, nil)
	if err == nil {
		err = f.tree.Use(func(root vfs.FS) error { return t.readFile(root, p) })
	}
	if err != nil {
		return traits{getsProbe: true, staysPacked: true} // so only the log counts
	}

	f.traits[p] = traitsOf{traits: t, digest: app.Digest, since: app.Since}
	f.followOwnLogs(p, t)
	return t
}

func (t *traits) readFile(root vfs.FS, p manifest.Path) error {
	if !isWAR(p) {
		return t.readFolder(root, p)
	}

	file, err := root.Open(p)
	if err != nil {
		return err
	}
	defer file.Close()

	t.readWAR(file, file.Opened().Size)
	return nil
}

func (f *follower) asker() asker { return f.askerOf(f.tomcat) }

func (f *follower) askerOf(in installation) asker {
	return asker{machine: f.tree.Host, url: in.loopbackURL(), host: cmp.Or(in.host.Name, "localhost")}
}

// askAll asks each Host that deploys an application, and returns the first answer that does not show its context.
func (f *follower) askAll(p manifest.Path, verifies bool) answer {
	asked := lists.Filter(f.deployers, func(d installation) bool { return d.deploys(p) && d.loopbackURL() != nil })
	if len(asked) == 0 {
		asked = []installation{f.tomcat}
	}

	for _, d := range asked {
		if got := f.askerOf(d).ask(contextPathOf(folderOf(p)), verifies); got != present {
			return got
		}
	}
	return present
}

// isStopped reports whether Tomcat has lately had neither its port nor a process.
func (f *follower) isStopped(now time.Time) bool {
	if !now.Before(f.testAt) {
		f.isDown = f.isGone(false)
		f.testAt = now.Add(stopInterval)
	}
	return f.isDown
}

// isGone tests now whether Tomcat has neither its port nor a process. isClosed stands in if no port is known.
func (f *follower) isGone(isClosed bool) bool {
	if f.tomcat.loopbackURL() != nil {
		isClosed = f.asker().isClosed()
	}
	return isClosed && !f.tomcat.mayHaveProcess(f.machine())
}

// judgeDeletion gives a WAR that is gone its state, or forgets it.
func (f *follower) judgeDeletion(facts artifact.Facts, p manifest.Path, s sight, isShared, hasSpoken bool) {
	app, dir := f.memory.WARs[p], folderOf(p)
	isCommitted := facts.View.Manifest != nil && facts.View.Manifest.Entry(p).Absent()
	if isWAR(p) && f.isRetired(dir) {
		s.folder = f.files.folders[dir]
	}

	mayRemove := s.folder.hasTracker() && app.WasSeen && isCommitted && !isShared
	mayBeStopped := s.isStopped || hasSpoken // the lines may be older than the stop, and a resync has only this look
	if mayRemove && mayBeStopped && !s.now.Before(app.nextAsk) && f.isGone(facts.Stopped) {
		s.folder = f.remove(app, dir, s)
	}

	app.IsUntouched = app.IsUntouched && !f.files.folders[dir].exists
	isStillThere := f.files.hasWAR[dir] // the tree ignores it now, or it has become a link
	if !isWAR(p) {                      // a folder without a revision was the rest of one that Tomcat was removing
		isStillThere = isStillThere || f.files.folders[dir].exists || app.Revision == 0 && !app.Replaces
	}
	if isStillThere || app.judgeDeletion(s) {
		delete(f.memory.WARs, p)
		delete(f.traits, p)
		delete(f.ownLogs, p)
	}
	if app.Fault == retired && isCommitted {
		app.Deletion = cmp.Or(app.Deletion, facts.View.Revision) // only the refusal of a revision fails a wait
	}
}

// remove removes the folder of a retired WAR, and returns what is left of it.
func (f *follower) remove(app *application, dir manifest.Path, s sight) folder {
	err := f.tree.Use(func(root vfs.FS) error { return removeUnpacked(root, dir, checkRemovable(root, f.dir)) })
	if err != nil {
		f.tree.Logger.Warn("cannot remove the folder that Tomcat has unpacked from a deleted WAR", "path", dir, "err", err)
		app.nextAsk = s.now.Add(startTimeout)
		return s.folder
	}

	f.tree.Logger.Info("Tomcat is stopped, so the folder that it has unpacked from a deleted WAR was removed", "path", dir)
	return folder{}
}
