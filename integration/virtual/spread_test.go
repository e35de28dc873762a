package virtual

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/testbed/vcluster"
)

// This file judges how far a harmful change gets, and whether a good one was given up.

// What the daemons log. A limit applies only if a node has said that it does, and the faults explain that.
const (
	saidMoved    = "a rollout continues"
	saidOffered  = "a change is offered again"
	saidUntried  = "a change is committed without a trial"
	saidSetAside = `why="set aside`
)

// loaded judges each start and each reload of nginx.
func (o *oracle) loaded(files vcluster.Files) {
	defer o.lock()()
	o.counts["loads"]++
	for _, w := range o.ledger.where(func(w *write) bool { return w.node != nil && w.content != "" && files[w.file] == w.content }) {
		w.loaded = true
		if w.isHarmful() && !w.released {
			o.checkSpread(w)
		}
	}
}

// checkSpread checks that only one gateway runs a harmful change.
func (o *oracle) checkSpread(w *write) {
	serving := lists.Count(o.c.Gateways(), func(n *vcluster.Node) bool { return n.Gateway.Serves()[w.file] == w.content })
	switch {
	case serving <= 1:
	case o.excusesRelease(w):
		w.released = true
	case !o.excuse(limitSubstitute, serving <= 1+o.substitutes(w)):
		w.released = true
		o.report(ruleBad, fmt.Sprintf("%d gateways run %s", serving, w))
	}
}

// substitutes counts the gateways that a fault has made try a change in the place of another.
func (o *oracle) substitutes(w *write) int {
	if len(o.troubled(w.at.Add(-reconnectTime))) == 0 {
		return 0
	}
	return o.c.Timeline.Count(w.at, saidMoved) + o.c.Timeline.Count(w.at, saidOffered)
}

// excusesRelease reports whether no trial could have found the harm of a change.
func (o *oracle) excusesRelease(w *write) bool {
	hadNoBackend := w.replaced != nil && portOf(w.text) == vcluster.WrongPort && o.backendsUpAt[o.goodPort(w.file)].After(w.at)
	brokenBefore := len(o.ledger.where(func(v *write) bool {
		sameSite := v.file == w.file || portOf(v.text) != vcluster.WrongPort
		return v.released && sameSite && v.outlasts(w)
	})) > 0

	since := w.at.Add(-reconnectTime)
	couldTry := func(n *vcluster.Node) bool { return !o.of(n).had(since) && !o.of(w.node).had(since, badLink, frozen) }
	declared := o.c.Timeline.Count(w.at, saidUntried) > 0 && !slices.ContainsFunc(o.c.Gateways(), couldTry)

	return w.untried || o.excuse(limitBackendDown, hadNoBackend || brokenBefore) || o.excuse(limitNoGateway, declared)
}

// goodPort returns the backend of a site's last good version.
func (o *oracle) goodPort(file string) (port int) {
	for _, v := range o.ledger[file] {
		if v.content != "" && !breaksSites(v.content) {
			port = portOf(v.content)
		}
	}
	return port
}

// correction returns the step with which a user repairs a bad file.
func (o *oracle) correction(w *write) []string {
	text := "corrected at " + o.c.Timeline.Elapsed().String()
	if portOf(w.text) == vcluster.WrongPort {
		text += " " + portWord.ReplaceAllString(w.text, fmt.Sprint("port=", o.goodPort(w.file)))
	}
	return []string{"write", w.file, text}
}

// isInnocent reports whether a write must end up on all gateways, although no command has promised that.
func (o *oracle) isInnocent(w *write) bool {
	accepted := !w.published || w.loaded
	return w.node != nil && accepted && !w.excused && !w.isBad()
}

// fellWithAnother reports whether a bad or lost version of its file may have replaced a write.
func (o *oracle) fellWithAnother(w *write) bool {
	return slices.ContainsFunc(o.ledger[w.file], func(v *write) bool {
		cameLater := !v.at.Before(w.at) || v.node != w.node && v.lastSeen.After(w.at) // or was committed later
		return v != w && v.node != nil && cameLater && (v.isBad() || v.excused || o.lostWithItsNode(v))
	})
}

// lostConflict reports whether the cluster has a version of another node on which an edit has not built.
func (o *oracle) lostConflict(edit *write) bool {
	winner := o.ledger.find(edit.file, edit.node.Files()[edit.file])
	for base := edit.replaced; base != nil; base = base.replaced {
		if base == winner {
			return false
		}
	}
	return !edit.published && winner != nil && winner.node != edit.node && o.ledger.contested(edit)
}

// lostToOwnCommit reports whether the cluster has an earlier edit of the same node, which reached no other before a power cut.
func (o *oracle) lostToOwnCommit(edit *write) bool {
	winner := o.ledger.find(edit.file, edit.node.Files()[edit.file])
	m := o.of(edit.node)
	if !o.facts[authorFirst] || winner == nil || winner.node != edit.node || !m.had(edit.at, noPower) {
		return false
	}
	return !winner.spread || winner.spreadAt.After(edit.at)
}

// wasSetAsideTwice reports whether a second fault has interrupted the second trial of a change.
func (o *oracle) wasSetAsideTwice(w *write) bool {
	timeline := o.c.Timeline
	return len(o.troubled(w.at)) > 0 && timeline.Count(w.at, saidOffered) > 0 && timeline.Count(w.at, saidSetAside) > 1
}

// badFile returns the name of a file with a typo or a harm, or "".
func badFile(files vcluster.Files) string {
	for name, content := range files {
		first, _, _ := strings.Cut(content, "\n")
		if breaksSites(first) {
			return name
		}
	}
	return cmp.Or(files.Containing(vcluster.Typo), files.Containing(vcluster.Harmful))
}

// startedWithHarm reports whether a gateway has loaded a harmful edit while no daemon could see it work without that edit.
// That edit must still be on its disk.
func (o *oracle) startedWithHarm(n *vcluster.Node, files vcluster.Files) bool {
	m := o.of(n)
	return len(o.ledger.where(func(w *write) bool {
		unobserved := m.had(w.at, noPower, noGateway) || w.reloaded && m.had(w.at, noDaemon)
		return w.node == n && w.isHarmful() && !w.published && unobserved && files[w.file] == w.content
	})) > 0
}
