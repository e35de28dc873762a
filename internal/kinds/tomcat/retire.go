package tomcat

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

// This file works with undeployOldVersions, by which Tomcat deletes a WAR when a later version runs and it has no session of its own.
// DESIGN.md has the reasons.

var _ artifact.Retirer = (*follower)(nil)

// listInterval is the pause between two listings of the descriptors in conf. Looks follow each other faster while a WAR is pending.
const listInterval = 2 * time.Second

// retirement is what a look has found out for other goroutines. It is immutable.
type retirement struct {
	isOn     bool // this Tomcat deletes earlier versions
	isUnseen bool // no look has compared the disk with the log yet
	// failed has the WARs that have not started. Tomcat may keep those for ever.
	failed    map[manifest.Path]bool
	outranked map[manifest.Path]outranking
}

// outranking is about a WAR that has a later version on the disk, or has lately had one.
type outranking struct {
	fate   artifact.Fate // of its deletion
	seenAt time.Time     // when Tomcat may last have run the later version
}

// whyKeepsVersions says why the earlier version of an application would not end with its sessions, or returns "".
func (in installation) whyKeepsVersions() string {
	switch {
	case in.err != nil:
		return "Tomcat's settings cannot be read: see `gatesync doctor`"
	case len(in.deployers()) > 1:
		return "several hosts of Tomcat deploy from the tree, and the first without a session would delete the earlier version for all"
	case isFalse(in.host.AutoDeploy):
		return `Tomcat does not look for changes: set autoDeploy="true" on the Host in server.xml, and restart Tomcat`
	case !isTrue(in.host.UndeployOld):
		return `Tomcat would keep the earlier version: set undeployOldVersions="true" on the Host in server.xml, and restart Tomcat`
	}
	return ""
}

// whyRisksVersion says why a new version could go wrong unnoticed, although the settings end the earlier one. Or it returns "".
func (in installation) whyRisksVersion() string {
	switch {
	case !isTrue(in.host.FailsWithServlet):
		return "a version whose servlet fails at its start would get the clients: " +
			`set failCtxIfServletStartFails="true" on the Host in server.xml, and restart Tomcat`
	case in.hasNewerSettings:
		return "server.xml has changed since Tomcat's start, so Tomcat may keep the earlier version: restart Tomcat"
	}
	return ""
}

// configured returns the applications that a context needs under their present names, or that have its settings.
func (in installation) configured(contexts []webContext) (applications []string) {
	for _, c := range contexts {
		if c.isOfTree && c.origin != inLink && !in.isCopied(c) {
			applications = lists.AppendNew(applications, applicationOf(c.name))
		}
		applications = lists.AppendNew(applications, lists.Map(in.pinnedBy(c), applicationOf)...)
	}
	return applications
}

// isCopied reports whether the descriptor of a context is Tomcat's copy of the application's own.
func (in installation) isCopied(c webContext) bool {
	d := descriptor{Folder: c.name}
	return c.origin == inDescriptor && d.read(c.file) == nil && in.isCopy(d)
}

// pins has the WARs and folders that Tomcat must not delete, each with a context that needs it.
type pins map[manifest.Path]declaration

func (in installation) pinsOf(contexts []webContext) pins {
	found := pins{}
	for _, c := range contexts {
		for _, p := range in.pinnedBy(c) {
			found[folderOf(p)] = c.declaration
		}
	}
	return found
}

// whyHarms says which context loses its files if Tomcat runs a version, or returns "".
func (all pins) whyHarms(p manifest.Path) string {
	for _, pinned := range slices.Sorted(maps.Keys(all)) {
		if (Gateway{}).Outranks(p, pinned) {
			return fmt.Sprintf("Tomcat deletes %q for this later version, although %s needs it.", pinned, all[pinned])
		}
	}
	return ""
}

// presentPins returns none if this Tomcat deletes no earlier version. It may do that although it takes no --new-version.
func (f *follower) presentPins(now time.Time) pins {
	if deletesVersions := f.tomcat.err == nil && isTrue(f.tomcat.host.UndeployOld); !deletesVersions {
		return nil
	}
	_ = f.readContexts(now) // after an error, the last result counts
	return f.pins
}

// pinnedNames returns artifact.Versions.Pinned.
func (f *follower) pinnedNames(now time.Time) []string {
	return lists.Map(slices.Sorted(maps.Keys(f.presentPins(now))), func(p manifest.Path) string { return string(p) })
}

// noteHarm marks the versions for which Tomcat deletes a file that a context needs. Their names may be the operator's own.
func (f *follower) noteHarm(now time.Time) {
	pinned := f.presentPins(now)
	for p, app := range f.memory.WARs {
		app.whyHarms = ""
		if !app.isGone() {
			app.whyHarms = pinned.whyHarms(p)
		}
	}
}

// readVersions returns whether this Tomcat can take a new version.
func (f *follower) readVersions(now time.Time) *artifact.Versions {
	if len(f.tree.Mates()) > 0 {
		const why = "the directory is shared, and the first Tomcat without a session would delete the earlier version for all"
		return &artifact.Versions{Obstacle: why}
	}
	if why := f.tomcat.whyKeepsVersions(); why != "" {
		goesOn := f.tomcat.err != nil && f.memory.Retires // a read error must end no session
		return &artifact.Versions{Obstacle: why, Retires: goesOn}
	}
	if why := f.tomcat.whyRisksVersion(); why != "" {
		return &artifact.Versions{Obstacle: why, Retires: true}
	}

	switch err := f.readContexts(now); {
	case err != nil:
		return &artifact.Versions{Obstacle: "Tomcat's settings cannot be read: " + err.Error(), Retires: true}
	case len(f.configured)+len(f.pins) > artifact.MaxLacks:
		return &artifact.Versions{Obstacle: "too many applications have a Context in Tomcat's conf", Retires: true}
	}
	return &artifact.Versions{Configured: f.configured, Retires: true}
}

// readContexts renews configured and pins, unless they are younger than listInterval.
func (f *follower) readContexts(now time.Time) error {
	if now.Sub(f.listedAt).Abs() < listInterval {
		return nil
	}

	type result struct {
		configured []string
		pins       pins
	}
	tomcat := f.tomcat
	read, err := vfs.Pass(f.base, "read", func() (result, error) {
		contexts := tomcat.contexts()
		return result{tomcat.configured(contexts), tomcat.pinsOf(contexts)}, nil
	}, nil)
	f.polls.hasPolled() // this listing of the descriptors is no poll
	if err == nil {
		f.configured, f.pins, f.listedAt = read.configured, read.pins, now
	}
	return err
}

// indexOf returns the index of a committed tree. The manifest of a view is immutable, so one walk serves all looks at its revision.
func (f *follower) indexOf(committed *manifest.Manifest) *warIndex {
	index := f.committed.Load()
	if index == nil || index.files != committed {
		index = newWARIndex(committed)
		f.committed.Store(index)
	}
	return index
}

// Retires implements artifact.Retirer.
func (f *follower) Retires(p manifest.Path, committed *manifest.Manifest) bool {
	r := f.retirement.Load()
	return r.isOn && isWAR(p) && !r.failed[p] && f.indexOf(committed).latest.outranks(p)
}

// Judge implements artifact.Witness.
func (f *follower) Judge(d artifact.Difference) artifact.Verdict {
	if isDeleted := d.Content == (manifest.Digest{}); !isDeleted {
		return artifact.Verdict{}
	}

	r := f.retirement.Load()
	if r.isOn && r.isUnseen && isWAR(d.Path) {
		return artifact.Verdict{Fate: artifact.Outranked}
	}
	return artifact.Verdict{Fate: r.outranked[d.Path].fate}
}

// noteRetirement renews what Retires and Judge say, and marks the WARs that are left to Tomcat.
func (f *follower) noteRetirement(facts artifact.Facts) {
	f.versions = f.readVersions(facts.Now)
	f.versions.Configured = slices.Concat(f.pinnedNames(facts.Now), f.versions.Configured)
	f.memory.Retires = f.versions.Retires
	committed := facts.View.Manifest
	if committed == nil {
		return
	}

	f.retirement.Store(f.nextRetirement(facts))
	for p, app := range f.memory.WARs {
		isLeft := app.Deletion != 0 && !app.isGone() && f.Retires(p, committed)
		isEnding := app.IsRetiring && app.isGone()
		app.IsRetiring = committed.Entry(p).Absent() && (isLeft || isEnding)
	}
}

func (f *follower) nextRetirement(facts artifact.Facts) *retirement {
	if !f.versions.Retires {
		return &retirement{}
	}

	before := f.retirement.Load().outranked
	next := &retirement{isOn: true, failed: map[manifest.Path]bool{}, outranked: map[manifest.Path]outranking{}}
	here := localVersions{onDisk: latestVersions{}, mayRun: latestVersions{}}
	for p, app := range f.memory.WARs {
		next.failed[p] = app.Lacked
		here.add(p, app)
	}

	// The memory forgets a WAR that Tomcat has undeployed, while its deletion may still wait.
	committed := f.indexOf(facts.View.Manifest).wars
	for _, p := range slices.AppendSeq(slices.Clone(committed), maps.Keys(f.memory.WARs)) {
		if o, isOutranked := f.outrankingOf(p, before[p].seenAt, here, facts); isOutranked {
			next.outranked[p] = o
		}
	}
	return next
}

// localVersions has the latest versions on this node.
type localVersions struct {
	onDisk latestVersions
	mayRun latestVersions // these, and those that Tomcat has yet to undeploy
}

func (v localVersions) add(p manifest.Path, app *application) {
	if !app.isGone() {
		v.onDisk.add(p)
	}
	if !app.isGone() || app.State == artifact.Pending {
		v.mayRun.add(p)
	}
}

// outrankingOf says what it means if a WAR is missing that Tomcat may have deleted. seenAt is from the look before.
func (f *follower) outrankingOf(
	p manifest.Path, seenAt time.Time, here localVersions, facts artifact.Facts,
) (o outranking, isOutranked bool) {
	committed := facts.View.Manifest
	if !isWAR(p) || f.memory.WARs[p] == nil && committed.Entry(p).Absent() {
		return outranking{}, false
	}

	if here.mayRun.outranks(p) {
		seenAt = facts.Now
	}
	if seenAt.IsZero() || facts.Now.Sub(seenAt).Abs() >= f.Time {
		return outranking{}, false
	}

	o.seenAt = seenAt
	isOnDisk, isCommitted := here.onDisk.outranks(p), f.indexOf(committed).latest.outranks(p)
	switch {
	case !isOnDisk && !isCommitted: // the later version was taken back, so the application needs this one
		o.fate = artifact.Outdated
	case !isOnDisk: // a person deletes both
	case !isCommitted, facts.Rollout != nil, !f.othersRetire():
		o.fate = artifact.Outranked
	default:
		o.fate = artifact.Retired
	}
	return o, true
}

// othersRetire reports whether each other node with a gateway would leave a deleted WAR to its Tomcat.
func (f *follower) othersRetire() bool {
	removesAtOnce := func(peer artifact.Peer) bool {
		retires := peer.Said.Versions != nil && peer.Said.Versions.Retires
		return !retires && !peer.LacksGateway
	}
	return f.tree.Others == nil || !slices.ContainsFunc(f.tree.Others(), removesAtOnce)
}
