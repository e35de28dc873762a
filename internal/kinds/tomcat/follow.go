package tomcat

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
)

// This file runs one look: it collects the files and the lines of the log, and has each WAR judged.

var _ kind.Judging = Gateway{}

const (
	// restInterval is how often the folders are read while nothing happens. They are not replicated, so no event tells their changes.
	restInterval = 10 * time.Second
	// settingsInterval is the same for server.xml.
	settingsInterval = time.Minute
)

// ShortRollout implements kind.Judging.
func (Gateway) ShortRollout(string) string { return kind.ShortCommands }

// PresentHealth implements kind.Judging.
func (Gateway) PresentHealth(t config.Tree) string { return t.Hooks.Health }

// Follow returns a follower that asks Tomcat, and reads its log. Settings that give Tomcat no time for a change get none.
func (Gateway) Follow(t kind.Followed) artifact.Follower {
	waits := artifact.Delay{Time: t.Delay}
	if t.Delay == 0 {
		return waits
	}

	dir, _ := lists.Find(t.Paths, func(p string) bool { return p != "" })
	return &follower{
		Delay: waits, tree: t, dir: dir, base: vfs.NewGate(filepath.Dir(dir)),
		parser: parser{isTree: func(dir string) bool { return isOneOf(dir, t.Paths) }},
		traits: map[manifest.Path]traitsOf{},
	}
}

// follower finds out which WARs Tomcat runs. Tomcat writes no file of the tree, so Delay answers all but Look and Close.
type follower struct {
	artifact.Delay
	tree kind.Followed
	dir  string
	base *vfs.Gate // for Tomcat's own files, which may lie on a mount that hangs

	memory memory
	saved  []byte // the applications as they were last saved
	parser parser

	tomcat  installation
	located time.Time // when its settings were read
	files   appBase
	runs    artifact.RunMemory
	scanAt  time.Time // when those are read next
	polls   pollWatch
	traits  map[manifest.Path]traitsOf

	wasStopped bool      // at the last look
	isDown     bool      // see isStopped
	testAt     time.Time // when that is tested next

	others []artifact.Item // see othersIn; of the last look that had any
	// untold has the looks that have found a change about which Tomcat does not tell, until it has had its time.
	untold []time.Time
}

// Look implements artifact.Follower.
func (f *follower) Look(facts artifact.Facts) artifact.Report {
	isFirst := f.memory.WARs == nil
	isNew := isFirst && !f.load()
	if age := facts.Now.Sub(f.located).Abs(); age >= settingsInterval || facts.Changed && age >= time.Second {
		f.locate(facts.Now)
	}

	events, logErr := f.readLog()
	if isNew { // the lines from before may be about any version
		events = nil
	}

	isReadable := true
	if facts.Changed || len(events) > 0 || f.isBusy() || !facts.Now.Before(f.scanAt) || facts.Stopped != f.wasStopped {
		isReadable = f.scan(facts.Now)
		if isReadable {
			f.step(facts, events, isFirst, isNew)
		}
	}
	f.save(false)

	r := f.report(facts, !isReadable)
	if logErr != nil && (f.tomcat.err != nil || f.tomcat.loopbackURL() == nil) {
		r.Silent = "gatesync can neither ask Tomcat nor read its log: " + logErr.Error()
		r.Remedy = "let the daemon read conf/server.xml, and catalina.DATE.log or catalina.out in the folder logs beside conf"
	}
	return r
}

// isBusy reports whether a WAR needs each look.
func (f *follower) isBusy() bool {
	for _, app := range f.memory.WARs {
		if app.State == artifact.Pending || app.Fault != "" {
			return true
		}
	}
	return false
}

func (f *follower) machine() system.Machine { return system.Machine{Proc: f.tree.Proc} }

// locate finds Tomcat, and reads its settings.
func (f *follower) locate(now time.Time) {
	m, paths, earlier := f.machine(), f.tree.Paths, f.memory.Base
	found, err := vfs.Pass(f.base, "read", func() (installation, error) { return findInstallation(m, paths, earlier), nil }, nil)
	if err != nil {
		found = installation{base: earlier, err: err}
	}

	f.tomcat = found
	f.located = now
	if found.err == nil {
		f.memory.Base = found.base
	}
}

// readLog returns the new lines that tell about WARs.
func (f *follower) readLog() ([]event, error) {
	type result struct {
		events []event
		next   reading
		parser parser
	}
	base, from, p := f.tomcat.base, f.memory.reading, f.parser
	if base == "" {
		return nil, f.tomcat.err
	}

	read, err := vfs.Pass(f.base, "read", func() (r result, err error) {
		r.events, r.next, err = readLog(base, from, &p)
		r.parser = p
		return r, err
	}, nil)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // Tomcat begins the file of a day only with its next line
		f.memory.HeardAt = time.Time{}
	}
	if err != nil {
		return nil, err
	}

	f.memory.reading, f.parser = read.next, read.parser
	return read.events, nil
}

// scan reads the tree, and reports whether that was possible.
func (f *follower) scan(now time.Time) bool {
	known := func(p manifest.Path) version {
		if app := f.memory.WARs[p]; app != nil {
			return app.version
		}
		return version{}
	}
	err := f.tree.Use(func(root vfs.FS) error {
		files, err := readAppBase(root, f.tree.Ignore, known)
		if err == nil {
			f.files = files
		}
		return err
	})

	f.scanAt = now
	if err == nil {
		f.scanAt = now.Add(restInterval)
	}
	return err == nil
}

// step judges each WAR after a scan. isFirst is set for the first look of this follower, and isNew if no follower came before.
func (f *follower) step(facts artifact.Facts, events []event, isFirst, isNew bool) {
	now := facts.Now
	f.memory.noteFiles(now, f.files, isFirst)
	f.noteRetiredFolders(facts)

	logTellsStart := len(events) > 0 || now.Sub(f.memory.HeardAt).Abs() < f.Time
	hasStarted := f.wasStopped && !facts.Stopped
	f.wasStopped = facts.Stopped
	for _, app := range f.memory.WARs {
		if isNew {
			app.IsFound, app.Served = true, servedUnknown
		}

		// A start may log the beginning of a deployment before its port is open, and that wait has then been given up.
		hasMissedStart := !logTellsStart || app.State == artifact.Unconfirmed && app.MetStop
		if hasStarted && hasMissedStart && !app.isGone() {
			app.review(now)
		}
	}

	for _, e := range events {
		f.memory.hear(now, e)
	}
	f.judgeAll(facts, len(events) > 0)
}

// noteRetiredFolders gives each folder whose WAR is gone an application, and each deletion its revision.
func (f *follower) noteRetiredFolders(facts artifact.Facts) {
	known := map[manifest.Path]bool{}
	for p := range f.memory.WARs {
		known[folderOf(p)] = true
	}
	for dir := range f.files.folders {
		if !known[dir] && f.isRetired(dir) {
			app := &application{}
			app.review(facts.Now)
			f.memory.WARs[dir+".war"] = app
		}
	}

	for _, c := range facts.Commits {
		for _, ch := range c.Changes {
			if app := f.memory.WARs[ch.Path]; app != nil && ch.New.Absent() {
				app.Deletion, app.WasSeen = c.Revision, true
			}
		}
	}
}

// isRetired reports whether Tomcat would deploy a folder that it has unpacked from a WAR that is gone.
func (f *follower) isRetired(dir manifest.Path) bool {
	if !f.files.isRetired(dir) || f.tomcat.ignores(dir) || f.tree.Ignore.Match(dir, true) {
		return false
	}

	tomcat := f.tomcat
	hasOtherSource, err := vfs.Pass(f.base, "read", func() (bool, error) { return tomcat.hasOtherSource(dir), nil }, nil)
	return err != nil || !hasOtherSource // a mount that hangs must not confirm a deletion
}

// report completes that of the applications. isUntold is set if the tree cannot be read.
func (f *follower) report(facts artifact.Facts, isUntold bool) artifact.Report {
	r := f.memory.report(f.dir, func(p manifest.Path, app *application) manifest.Revision { return revisionOf(facts.View, p, app) })
	r.Stopped = facts.Stopped
	f.runs.Note(r)

	others := othersIn(facts)
	if isUntold || len(others) > 0 {
		f.untold = append(f.untold, facts.Now)
	}
	f.untold = slices.DeleteFunc(f.untold, func(at time.Time) bool { return facts.Now.Sub(at).Abs() >= f.Time })
	if len(f.untold) > 0 && (r.Open.IsZero() || f.untold[0].Before(r.Open)) {
		r.Open = f.untold[0]
	}

	if len(others) > 0 {
		f.others = others
	}
	r.Items = append(r.Items, f.others...)
	return r
}

// othersIn returns the first files other than WARs that the commits of a look have changed.
func othersIn(facts artifact.Facts) (items []artifact.Item) {
	const most, why = 9, "Tomcat's log does not tell about this kind of file"
	for _, c := range slices.Backward(facts.Commits) {
		for _, ch := range c.Changes {
			isFile := ch.New.IsLeaf() || ch.Old.Entry.IsLeaf()
			isFollowed := isWAR(ch.Path) && ch.New.Kind != manifest.Symlink
			if isFile && !isFollowed && len(items) < most {
				items = append(items, artifact.Item{Path: string(ch.Path), State: artifact.Unconfirmed, Revision: c.Revision, Why: why})
			}
		}
	}
	return items
}

// revisionOf returns the revision that has made a WAR as it is on the disk, or 0.
func revisionOf(view manifest.View, p manifest.Path, app *application) manifest.Revision {
	if view.Manifest == nil {
		return 0
	}

	switch n, exists := view.Manifest.Get(p); {
	case !exists && app.isGone():
		return app.Deletion
	case exists && n.Entry.Digest.String() == app.Digest:
		return n.Revision
	}
	return 0
}
