package tomcat

import (
	"errors"
	"io/fs"
	"path/filepath"
	"sync/atomic"
	"time"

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
func (Gateway) ShortRollout(string) string { return kind.ShortAll }

// Follow returns a follower that asks Tomcat, and reads its log. Settings that give Tomcat no time for a change get none.
func (g Gateway) Follow(t kind.Followed) artifact.Follower {
	waits := artifact.Delay{Time: t.Delay}
	if t.Delay == 0 {
		return waits
	}

	dir, _ := lists.Find(t.Paths, func(p string) bool { return p != "" })
	f := &follower{
		Delay: waits, tree: t, dir: dir, base: vfs.NewGate(filepath.Dir(dir)),
		hasOtherWAR: g.UnpackedFolders(system.Machine{Proc: t.Proc}, t.Paths),
		parser:      parser{isTree: func(dir string) bool { return isOneOf(dir, t.Paths) }},
		traits:      map[manifest.Path]traitsOf{}, descriptors: map[string]*descriptor{}, ownLogs: map[manifest.Path]map[logFile]reading{},
		removals: map[manifest.Path]manifest.Revision{},
	}
	f.settings.find = func(earlier installation) installation { return findInstallation(f.machine(), t.Paths, earlier) }

	// A node that catches up may meet the deletion of an earlier version before the first look.
	// Without the settings, the WARs stay until that look has loaded what the last follower knew.
	f.locate(time.Time{})
	mayRetire := f.tomcat.err != nil || f.tomcat.whyKeepsVersions() == ""
	f.retirement.Store(&retirement{isOn: mayRetire, isUnseen: true})
	return f
}

// follower finds out which WARs Tomcat runs. Tomcat writes no file of the tree, so Delay answers the questions about that.
type follower struct {
	artifact.Delay
	tree kind.Followed
	dir  string
	base *vfs.Gate // for Tomcat's own files, which may lie on a mount that hangs

	hasOtherWAR func(folder manifest.Path) bool // see kind.Unpacking

	settings recentSettings // for Keeps, which runs beside the looks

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

	deployers   []installation                        // see installation.deployers
	descriptors map[string]*descriptor                // by their paths
	ownLogs     map[manifest.Path]map[logFile]reading // see readOwnLogs
	removals    map[manifest.Path]manifest.Revision   // see noteRemovals

	versions   *artifact.Versions // of the last step
	retirement atomic.Pointer[retirement]
	committed  atomic.Pointer[warIndex] // the last one that was needed
	configured []string                 // see installation.configured
	pins       pins
	listedAt   time.Time // when those two were read
	// cluster is the committed tree of the last look, or nil.
	cluster atomic.Pointer[manifest.Manifest]

	wasStopped bool      // at the last look
	isDown     bool      // see isStopped
	testAt     time.Time // when that is tested next

	others []artifact.Item // see othersIn; of the last look that had any
	// untold has the looks that have found a change about which Tomcat does not tell, until it has had its time.
	untold []time.Time
}

// Look implements artifact.Follower.
func (f *follower) Look(facts artifact.Facts) artifact.Report {
	f.cluster.Store(facts.View.Manifest)
	isFirst := f.memory.WARs == nil
	isNew := isFirst && !f.load()
	mayHaveNewSettings := facts.Changed || facts.Stopped != f.wasStopped
	age := facts.Now.Sub(f.located).Abs()
	mayHaveRestarted := f.tomcat.hasNewerSettings && age >= restInterval
	if age >= settingsInterval || mayHaveRestarted || mayHaveNewSettings && age >= time.Second {
		f.locate(facts.Now)
	}

	f.memory.hosts = f.hostsOf
	ofServlets := f.readOwnLogs(facts.Now) // first, so that the main log has the beginning of their deployment
	events, logErr := f.readLog()
	events = append(events, ofServlets...)
	if isNew { // the lines from before may be about any version
		events = nil
	}

	isReadable := true
	if facts.Changed || len(events) > 0 || f.isBusy() || !facts.Now.Before(f.scanAt) || facts.Stopped != f.wasStopped {
		isReadable = f.scan(facts.Now)
		if isReadable {
			f.step(facts, events, isFirst, isNew)
			f.stepAgain(facts)
		}
	}
	f.save(false)

	r := f.report(facts, !isReadable)
	if logErr != nil && (f.tomcat.err != nil || f.tomcat.loopbackURL() == nil) {
		r.Silent = "gatesync can neither ask Tomcat nor read its log: " + logErr.Error()
		r.Remedy = "let the daemon read conf/server.xml and Tomcat's log files, and set the variables of its ports in conf/catalina.properties"
	}
	return r
}

// stepAgain takes the lines that Tomcat has written during a step. One of them may take back what that has just confirmed.
func (f *follower) stepAgain(facts artifact.Facts) {
	events, _ := f.readLog() // the next look reports the error
	if len(events) == 0 {
		return
	}

	f.scan(facts.Now) // if that fails, the files of the first scan count
	f.step(facts, events, false, false)
}

// isBusy reports whether a WAR needs each look.
func (f *follower) isBusy() bool {
	for _, app := range f.memory.WARs {
		if app.State == artifact.Pending || app.Fault != "" || app.owesReload() {
			return true
		}
	}
	return len(f.memory.Descriptors) > 0
}

// hostsOf returns how many hosts deploy an application.
func (f *follower) hostsOf(p manifest.Path) int {
	return lists.Count(f.deployers, func(d installation) bool { return d.deploys(p) })
}

func (f *follower) machine() system.Machine { return system.Machine{Proc: f.tree.Proc} }

// locate finds Tomcat, and reads its settings.
func (f *follower) locate(now time.Time) {
	m, paths, earlier := f.machine(), f.tree.Paths, f.tomcat
	earlier.base = f.memory.Base
	found, err := vfs.Pass(f.base, "read", func() (installation, error) { return findInstallation(m, paths, earlier), nil }, nil)
	if err != nil {
		found = installation{base: earlier.base, launch: earlier.launch, logs: earlier.logs, err: err}
	}

	f.tomcat = found
	f.located = now
	f.deployers = found.deployers()
	f.parser.descriptors = nil
	if len(found.conf.allHosts()) > len(f.deployers) {
		f.parser.descriptors = lists.Map(f.deployers, installation.descriptorDir)
	}
	if found.err == nil {
		f.memory.Base = found.base
	}
}

// readLog returns the new lines that tell about WARs.
func (f *follower) readLog() ([]event, error) {
	type result struct {
		events []event
		next   readings
		parser parser
		err    error
	}
	logs, from, p := f.tomcat.logs, f.memory.readings, f.parser
	if len(logs.main) == 0 {
		return nil, f.tomcat.err
	}

	read, err := vfs.Pass(f.base, "read", func() (r result, _ error) {
		r.events, r.next, r.err = readLogs(logs, from, &p)
		r.parser = p
		return r, nil
	}, nil)
	if err == nil {
		f.memory.readings, f.parser, err = read.next, read.parser, read.err
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // Tomcat begins the file of a day only with its next line
		f.memory.HeardAt = time.Time{}
	}
	return read.events, err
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
		files, err := readAppBase(root, f.tree.Ignore, known, f.hasOtherWAR)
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
	err := f.tree.Use(func(root vfs.FS) error {
		f.noteFolders(facts, root)
		f.noteRemovals(facts, root)
		return nil
	})
	if err != nil {
		f.scanAt = now // the next look reports a tree that cannot be read
	}

	logTellsStart := len(events) > 0 || now.Sub(f.memory.HeardAt).Abs() < f.Time
	hasStarted := f.wasStopped && !facts.Stopped
	f.wasStopped = facts.Stopped
	for _, app := range f.memory.WARs {
		if isNew {
			app.IsFound, app.Served = true, servedUnknown
			app.Round = round{}
		}

		// A start may log the beginning of a deployment before its port is open, and that wait has then been given up.
		hasMetStop := app.State == artifact.Unconfirmed && app.MetStop
		switch {
		case !hasStarted, app.isGone():
		case hasMetStop && app.isDeploying():
			app.resume(now)
		case hasMetStop, !logTellsStart:
			app.review(now)
			app.noteLoad()
		}
	}

	f.memory.hearEarly(now)
	for _, e := range events {
		f.memory.hear(now, e)
	}
	if facts.Stopped || hasStarted {
		clear(f.memory.Started)
	}
	if ofStart, err := f.readContextsOfStart(); err == nil {
		f.memory.noteRestarts(func(p manifest.Path) string { return f.tomcat.whyRestart(p, ofStart) })
	}
	f.noteHarm(now)
	f.tendDescriptors(facts)
	f.judgeAll(facts, len(events) > 0)
	f.memory.notePassed(facts.View)
	f.noteRetirement(facts)
}

func (f *follower) readContextsOfStart() ([]webContext, error) {
	tomcat := f.tomcat
	return vfs.Pass(f.base, "read", func() ([]webContext, error) { return tomcat.contextsOfStart(), tomcat.err }, nil)
}

// noteRetiredFolders gives each folder whose WAR is gone an application, and each deletion its revision.
func (f *follower) noteRetiredFolders(facts artifact.Facts) {
	known := map[manifest.Path]bool{}
	for p := range f.memory.WARs {
		known[folderOf(p)] = known[folderOf(p)] || isWAR(p)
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
