package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/unit"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file has people who replace applications by hand, and the oracle for that. It knows the application of each file
// from the model, and does not ask package unit. Each node has its own applications.

const (
	applicationsDir manifest.Path = "apps"
	// noticeTime is how long a loop may take to look at a file whose event it has got.
	noticeTime = 300 * time.Millisecond
)

// flaw says what is wrong with a version.
type flaw uint8

const (
	sound  flaw = iota
	faulty      // the gateway refuses it
	cutOff      // the check refuses it, and it shows no claims
)

// version is one content of an application.
type version struct {
	service string
	flaw    flaw
}

// serviceState is what people have last done to the files of a service.
type serviceState struct {
	editedAt    time.Time
	isReleasing bool // the second half of a release is still to come
}

// applicationOptions returns a run with releases by hand, crashes and cut links. Operators decide only at its end.
func applicationOptions(seed uint64) Options {
	usual := DefaultOptions(seed)
	return Options{
		Seed: seed, Nodes: 3, Paths: 6, Chaos: usual.Chaos, Limit: manifest.DeleteLimit{Count: 1 << 30, Percent: 100},
		Crashes: usual.Crashes, Cuts: usual.Cuts, Mishaps: usual.Mishaps, Batch: usual.Batch, Checks: true,
		judges: true, releases: 15 + int(seed%15),
		configured: func(cfg *loop.Config) { cfg.FolderChanges, cfg.BigFile = 100, appJarSize },
	}
}

// claimsOf is a unit.Reader.
func (w *world) claimsOf(_ manifest.Path, e manifest.Entry) []unit.Claim {
	v, isApplication := w.versions[e.Digest]
	if !isApplication || v.flaw == cutOff {
		return nil
	}
	return []unit.Claim{unit.Claim(v.service)}
}

func (w *world) faultOf(_ manifest.Path, e manifest.Entry) string {
	if w.versions[e.Digest].flaw == cutOff {
		return "it is cut off"
	}
	return ""
}

// filesOf returns the files of a service on the disk.
func (n *node) filesOf(service string) []manifest.Path {
	return slices.DeleteFunc(n.disk.below(applicationsDir), func(p manifest.Path) bool {
		return n.w.versions[n.disk.at[p].entry().Digest].service != service
	})
}

// hasRival reports whether the disk has another sound file of a version's service. The gateway then refuses a new one.
func (n *node) hasRival(p manifest.Path, v version) bool {
	return slices.ContainsFunc(n.filesOf(v.service), func(other manifest.Path) bool {
		return other != p && n.w.versions[n.disk.at[other].entry().Digest].flaw == sound
	})
}

// release replaces the files of a service by a new version. Either half may come first, and the name may change.
func (n *node) release() {
	w := n.w
	service := fmt.Sprint("api-", n.index, "-", w.rng.IntN(2))
	view, hasView := n.view()
	isImport := !hasView || view.Manifest.Len() == 0 // no gateway judges that
	if isImport || w.services[service].isReleasing {
		return
	}

	next := version{service: service, flaw: []flaw{sound, sound, sound, faulty, cutOff}[w.rng.IntN(5)]}
	text := w.text() + string(slices.Repeat([]byte("."), w.rng.IntN(2)*appJarSize))
	w.versions[manifest.DigestOf([]byte(text))] = next
	name := fmt.Sprintf("%s-app_1.%d.car", service, w.texts)
	if w.chance(0.3) {
		name = fmt.Sprintf("renamed%dx.car", w.texts)
	}

	old, file := n.filesOf(service), applicationsDir.Join(name)
	halves := []func(){
		func() { n.editByHand(old, func(p manifest.Path) { n.removeAll(p) }) },
		func() { n.editByHand([]manifest.Path{file}, func(p manifest.Path) { n.replace(p, text) }) },
	}
	if w.chance(0.4) {
		slices.Reverse(halves)
	}

	halves[0]()
	w.services[service] = serviceState{editedAt: w.now, isReleasing: true}
	w.after(w.some([]time.Duration{time.Millisecond, time.Second, 10 * time.Second}[w.rng.IntN(3)]), func() {
		halves[1]()
		w.services[service] = serviceState{editedAt: w.now}
	})
}

// editByHand changes some files. The changes are flushed, and their events are not lost.
func (n *node) editByHand(paths []manifest.Path, change func(manifest.Path)) {
	for _, p := range paths {
		change(p)
	}
	n.disk.flushAll()

	if n.alive && len(paths) > 0 {
		n.later(5*time.Millisecond, func() { n.post(loop.Hinted{Paths: paths, Witnessed: true}) })
	}
}

// checkUnitsProposedWhole checks that a batch has no part of a release without the rest, and no file that its gateway refuses.
// A cut-off file is proposed alone, because the check has to refuse it.
func (n *node) checkUnitsProposedWhole(e loop.Propose) {
	w := n.w
	view, hasView := n.view()
	if w.opt.releases == 0 || !hasView || e.IsApproved {
		return
	}

	isRecheck := !slices.ContainsFunc(e.Changes, func(c manifest.Change) bool { return !c.New.IsDir() && w.faultOf(c.Path, c.New) == "" })
	for _, c := range e.Changes {
		v, isNew := w.versions[c.New.Digest]
		old, isOld := w.versions[view.Manifest.Entry(c.Path).Digest]
		switch {
		case isNew && v.flaw == faulty, isNew && v.flaw == cutOff && !isRecheck:
			w.fail("Gateway: node %d proposes the refused %q in batch %d", n.index, c.Path, e.Batch)
		case isNew && v.flaw == sound:
			n.checkNoOldVersionStays(e, c.Path, v.service, view.Manifest)
		case isOld && c.New.Absent():
			n.checkSuccessorGoes(e, c.Path, old.service, view.Manifest)
		}
	}
}

// checkNoOldVersionStays checks that a new version takes the deletions of its service along.
func (n *node) checkNoOldVersionStays(e loop.Propose, file manifest.Path, service string, committed *manifest.Manifest) {
	committed.Under(applicationsDir, func(p manifest.Path, old manifest.Node) bool {
		isDeleted := n.w.versions[old.Entry.Digest].service == service && n.disk.at[p] == nil
		isProposed := slices.ContainsFunc(e.Changes, func(c manifest.Change) bool { return c.Path == p })
		switch {
		case !isDeleted || isProposed || !n.hasNoticed(service):
		case n.loop.Explain(p).Ancestor.Entry.Absent() && n.hasLostPower:
			n.w.use(unrecordedAtPowerCut)
		default:
			n.w.fail("Gateway: node %d proposes %q without the deletion of %q: %+v", n.index, file, p, n.loop.Explain(p))
		}
		return true
	})
}

// checkSuccessorGoes checks that a deletion leaves a version of its service in the log. Nobody retires one in these runs.
func (n *node) checkSuccessorGoes(e loop.Propose, deleted manifest.Path, service string, committed *manifest.Manifest) {
	after := n.treeWith(e.Changes)
	for _, entry := range after {
		if n.w.versions[entry.Digest].service == service {
			return
		}
	}

	if n.hasNoticed(service) && committed.Entry(deleted).IsLeaf() {
		n.w.fail("Gateway: node %d proposes the deletion of %q, and no other version of %s", n.index, deleted, service)
	}
}

func (n *node) hasNoticed(service string) bool {
	return n.w.now.Sub(n.w.services[service].editedAt) > noticeTime
}
