package virtual

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/testbed/vcluster"
)

// This file has the ways in which the seeds replace CARs by their next versions.

const oldVersion, newVersion = "_1.0.0.car", "_1.0.1.car"

// releaseCARs lets a user deploy some new applications, and then replace them.
func (g *generator) releaseCARs(n, text string) {
	count := pick(g, 1, 1, 8)
	all := fmt.Sprintf("server/carbonapps/%s-{1..%d}", text, count)
	rm := func(cars string) string { return "remove " + cars + oldVersion }
	cp := func(cars string) string { return fmt.Sprintf("write %s%s %sb", cars, newVersion, text) }

	var steps []string
	switch pause := "sleep " + pick(g, "20ms", "500ms", "2s"); g.IntN(4) {
	case 0: // rsync --delete
		steps = []string{rm(all), "sleep 20ms", cp(all)}
	case 1: // cp NEW && rm OLD, or the management API
		for _, car := range expand(all) {
			steps = append(steps, cp(car), "sleep "+pick(g, "20ms", "200ms"), rm(car), pause)
		}
	default:
		for _, car := range expand(all) {
			steps = append(steps, rm(car), pause, cp(car), "sleep 500ms")
		}
	}
	g.say("%s: write %s%s %s; gatesync wait; %s; gatesync wait &", n, all, oldVersion, text, strings.Join(steps, "; "))
}

// supersededCARs returns the old versions that lie beside their new ones on all gateways, because a fault has cut a release short.
func (p *play) supersededCARs() (old []string) {
	for file := range p.Gateways()[0].Files() {
		application, isOld := strings.CutSuffix(file, oldVersion)
		lacksOne := func(n *vcluster.Node) bool {
			files := n.Files()
			return files[file] == "" || files[application+newVersion] == ""
		}
		if isOld && !slices.ContainsFunc(p.Gateways(), lacksOne) {
			old = append(old, file)
		}
	}
	slices.Sort(old)
	return old
}

const ruleWhole rule = "a new version travels with the deletion of the old one"

// checkReleaseWasCutShort objects to an old version beside its next one, unless its user has not deleted it,
// or the machine of that deletion has had a fault since.
func (o *oracle) checkReleaseWasCutShort(old string) {
	defer o.lock()()
	faults := append(disabling(), rebuilt, reinstalled, restoredLog, restoredTrees, recovery)
	isUndisturbedDeletion := func(w *write) bool {
		return w.text == "" && w.node != nil && w.impliedBy == "" && !o.of(w.node).had(w.at, faults...)
	}

	if !o.excuse(exemptCutShort, !slices.ContainsFunc(o.ledger[old], isUndisturbedDeletion)) {
		o.report(ruleWhole, old+" lies beside its next version")
	}
}
