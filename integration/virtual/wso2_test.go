package virtual

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/testbed/apim"
	"github.com/gatesync/gatesync/internal/testbed/vcluster"
	"github.com/gatesync/gatesync/node/status"
)

// This file has the steps, the seeds' work and the oracle's rule that concern only WSO2.

const (
	// missingWord makes a file name a class that the gateways lack.
	missingWord = "MISSING"
	// truncatedWord cuts a CAR in half, so that it fails the check.
	truncatedWord = "TRUNCATED"
	// placeholderWord stands for the sequence that Synapse makes up for a new tenant.
	placeholderWord = "PLACEHOLDER"

	ruleConfirmed rule = "a gateway serves what counts as confirmed"
	ruleOnce      rule = "a gateway deploys an unchanged file only once"
)

func wso2Verbs() map[string]verb {
	return map[string]verb{
		"save":           {"FILE TEXT [WAIT...]", (*session).save},
		"rotate-log":     {"", func(s *session, _ []string) error { s.node.Gateway.RotateLog(); return nil }},
		"rename-log":     {"", func(s *session, _ []string) error { s.node.Gateway.RenameLog(); return nil }},
		"remove-log":     {"", func(s *session, _ []string) error { s.node.Gateway.RemoveLog(); return nil }},
		"log-tenant":     {"NUMBER unloaded|deleted|failed", (*session).logTenant},
		"poll":           {"DURATION", (*session).setPoll},
		"hot-deployment": {"on|off", (*session).setHotDeployment},
	}
}

func (s *session) logTenant(args []string) error {
	step, err := oneOf(args[1:], "unloaded", "deleted", "failed")
	if err != nil {
		return err
	}
	if !s.node.Gateway.LogTenant(args[0], step) {
		return errors.New("the gateway does not run")
	}
	return nil
}

func (s *session) setPoll(args []string) error {
	d, err := time.ParseDuration(args[0])
	if err != nil {
		return err
	}
	return s.node.Gateway.SetPoll(d)
}

func (s *session) setHotDeployment(args []string) error {
	value, err := oneOf(args, "on", "off")
	if err != nil {
		return err
	}
	return s.node.Gateway.SetHotDeployment(value == "on")
}

// save calls the Publisher, and then runs a command that waits.
func (s *session) save(args []string) error {
	time.Sleep(50 * time.Millisecond) // the call takes its time
	w := &write{node: s.node, file: args[0], text: args[1], content: contentOf(args[0], args[1]), published: true, byGateway: true}
	s.oracle.published(w)
	gateway := s.node.Gateway
	starts := gateway.Loads()
	if !gateway.Save(w.file, w.content) || len(args) == 2 {
		return nil
	}

	return s.invoke(args[2:], onSuccess(func() {
		survived := gateway.Loads() == starts && gateway.Serves() != nil
		if !s.oracle.excusesSave(w, survived, s.printed(path.Base(w.file)+" was replaced")) {
			s.oracle.acknowledge([]*write{w}, w.at, s.Gateways())
		}
	}))
}

// carOf returns the Carbon application for a file like shop.car or shop_1.0.1.car. The versions of one name have the same API.
func carOf(file, text string) string {
	name, version, _ := strings.Cut(strings.TrimSuffix(path.Base(file), ".car"), "_")
	car := apim.CAR(name, cmp.Or(version, "1.0.0"), text)
	if strings.Contains(text, truncatedWord) {
		return car[:len(car)/2]
	}
	return car
}

// wso2Work lets a user do something that a WSO2 gateway may refuse or miss.
func (g *generator) wso2Work() {
	g.versions++
	n, text := pick(g, g.gateways...), fmt.Sprint("v", g.versions)
	saved := artifact(g.kind, "saved")
	switch g.IntN(9) {
	case 0, 1:
		g.say("%s: save %s %s wait &", n, saved, text)
	case 2:
		g.say("%s: save %s %sa &", n, saved, text)
		g.say("%s: sleep 6s; save %s %sb wait &", pick(g, g.gateways...), saved, text)
	case 3:
		batch, bad := artifact(g.kind, n+"-{1..4}"), artifact(g.kind, n+"-2")
		g.say("%[1]s: write %[2]s %[3]s; gatesync wait; write %[2]s %[3]sb; write %[4]s %[3]s%[5]s; gatesync wait &",
			n, batch, text, bad, pick(g, missingWord, apim.Invalid))
	case 4:
		file := pick(g, "server/synapse-configs/default/proxy-services/"+n+".xml", "server/carbonapps/"+n+".car")
		g.say("%[1]s: publish %[2]s %[3]s; publish %[2]s %[3]s%[4]s &", n, file, text, missingWord)
	case 5:
		g.say("%s: %s-log &", n, []string{"rotate", "rename"}[g.versions%2])
	case 6:
		store := "server/userstores/" + text + ".xml"
		g.say("%s: keep-open %s %s; gatesync wait &", n, store, text)
		g.say("%s: sleep 10s; write %s %sb; gatesync wait &", pick(g, g.gateways...), store, text)
	case 7: // two gateways load a new tenant, and a user then applies the remedy
		dir := fmt.Sprintf("tenants/%d/synapse-configs/default/sequences", 1+g.versions)
		g.say("%[1]s: write %[2]s/main.xml %[3]s; write %[2]s/_auth_failure_handler_.xml %[3]s &", n, dir, text)
		g.say("%[1]s: write %[2]s/main.xml %[3]s; sleep 10s; write %[2]s/main.xml %[4]sb; gatesync wait &",
			pick(g, g.gateways...), dir, placeholderWord, text)
	}
}

// microWork lets a user change a CAR of Micro Integrator.
func (g *generator) microWork() {
	g.versions++
	n, text := pick(g, g.gateways...), fmt.Sprint("v", g.versions)
	car := "server/carbonapps/" + pick(g, "shared", n, text) + ".car"
	switch g.IntN(11) {
	case 7, 8, 9, 10:
		g.releaseCARs(n, text)
	case 0, 1:
		g.say("%s: publish %s %s &", n, car, text)
	case 2:
		g.say("%[1]s: write %[2]s %[3]s; sleep %[4]s; write %[2]s %[3]sb; gatesync wait &", n, car, text, pick(g, "1s", "5s", "14s"))
	case 3:
		g.say("%[1]s: publish %[2]s %[3]s; publish %[2]s %[3]s%[4]s &", n, car, text, missingWord)
	case 4:
		g.say("%[1]s: write %[2]s %[3]s; gatesync wait; remove %[2]s; gatesync wait &", n, car, text)
	case 5:
		g.say("%s: rotate-log &", n)
	}
}

// refusedFile returns a file that a node's gateway refuses or has written back, or "".
func refusedFile(n *vcluster.Node) string {
	files := n.Files()
	return cmp.Or(files.Containing(apim.Missing), files.Containing(apim.Invalid), cmp.Or(n.WrittenBack()...))
}

// followAdvice completes the releases, corrects the refused files, and repeats the lost saves. After that it restarts
// the gateways for which `status` advises it. False advice is not followed, so the cluster does not settle.
func (p *play) followAdvice() {
	for _, file := range p.supersededCARs() {
		p.oracle.checkReleaseWasCutShort(file)
		n := p.Gateways()[0]
		(&session{play: p, node: n}).run(line{node: n.Name, steps: [][]string{{"remove", file}}})
	}

	corrected := map[string]bool{}
	for _, n := range p.Gateways() {
		if file := refusedFile(n); file != "" && !corrected[file] {
			corrected[file] = true
			step := []string{"publish", file, "corrected at " + p.Timeline.Elapsed().String(), "--wait", "none"}
			(&session{play: p, node: n}).run(line{node: n.Name, steps: [][]string{step}})
		}
	}
	for _, n := range p.Gateways() {
		if file := lostSave(n); file != "" && n.Gateway.HasLostSave(file) && !corrected[file] {
			corrected[file] = true
			step := []string{"save", file, "saved again at " + p.Timeline.Elapsed().String()}
			(&session{play: p, node: n}).run(line{node: n.Name, steps: [][]string{step}})
		}
	}
	for _, n := range p.Gateways() {
		if len(corrected) == 0 && n.Gateway.NeedsRestart() && needsRestart(n) {
			p.Timeline.Add(">> "+n.Name, "restarts its gateway, as advised")
			n.Gateway.Stop()
			n.Gateway.Start()
		}
	}
}

func needsRestart(n *vcluster.Node) bool {
	return strings.Contains(n.Ask("status", "--json").Output, `"advice": "Restart the gateways`)
}

// lostSave returns a file of which `status` says that a node's gateway has lost a save, or "".
func lostSave(n *vcluster.Node) string {
	var s status.Status
	_ = json.NewDecoder(strings.NewReader(n.Ask("status", "--json").Output)).Decode(&s) // without a daemon it says nothing
	for _, t := range s.Trees {
		if t.Release == nil || t.Release.Artifacts == nil {
			continue
		}
		for _, it := range t.Release.Artifacts.Items {
			if it.State == "lost" {
				return t.Name + "/" + it.Path
			}
		}
	}
	return ""
}

// refusalLeft returns an error while a refusal or a lost save needs a user.
func (p *play) refusalLeft() error {
	for _, n := range p.Gateways() {
		if file := refusedFile(n); file != "" {
			return fmt.Errorf("%s has the refused %s", n.Name, file)
		}
		if needsRestart(n) {
			return fmt.Errorf("the gateway of %s needs a restart", n.Name)
		}
		if file := lostSave(n); file != "" {
			return fmt.Errorf("the gateway of %s has lost a save of %s", n.Name, file)
		}
	}
	return nil
}

// watchConfirmations compares what a node counts as confirmed with what its gateway serves, until ctx ends.
// A node reads the log every second, so it is asked only when nothing has changed since the last look.
func (o *oracle) watchConfirmations(ctx context.Context) {
	before := map[*vcluster.Node]string{}
	asked := map[*vcluster.Node]time.Time{}
	for await.For(ctx, 2*lookInterval) == nil {
		o.checkRepeats()
		for _, n := range o.c.Gateways() {
			if o.c.Kind() != vcluster.WSO2 || !n.Machine.Runs() {
				delete(before, n)
				continue
			}
			o.checkWriteBacks(n)
			if served, unserved := servedArtifacts(n); unserved != before[n] {
				before[n] = unserved
			} else if unserved != "" && time.Since(asked[n]) > 5*lookInterval {
				asked[n] = time.Now()
				o.checkConfirmed(n, served, unserved)
			}
		}
	}
}

// servedArtifacts counts the artifacts that a running gateway serves as its disk has them. If there are others, it describes all that.
func servedArtifacts(n *vcluster.Node) (served int, unserved string) {
	serves := n.Gateway.Serves()
	var others []string
	for name, content := range n.Files() {
		switch {
		case !apim.IsArtifact(name):
		case serves[name] == content:
			served++
		default:
			others = append(others, name)
		}
	}
	if serves == nil || len(others) == 0 {
		return served, ""
	}
	slices.Sort(others)
	return served, fmt.Sprintf("it serves %d, and not %q", served, others)
}

func (o *oracle) checkConfirmed(n *vcluster.Node, served int, unserved string) {
	// The files of a failed save are written and put back between two looks of the oracle, which then seem to show no change.
	const daemonsLook = 250 * time.Millisecond
	if time.Since(n.Gateway.LastWrite()) < daemonsLook {
		return
	}

	var s status.Status
	err := json.NewDecoder(strings.NewReader(n.Ask("status", "--json").Output)).Decode(&s)
	if _, after := servedArtifacts(n); err != nil || after != unserved { // no daemon runs, or the gateway has moved on
		return
	}
	confirmed := 0
	for _, t := range s.Trees {
		if t.Release != nil && t.Release.Artifacts != nil {
			confirmed += t.Release.Artifacts.Runs
			confirmed += servedAllTheSame(n, t)
		}
	}

	defer o.lock()()
	o.counts["confirmations compared"]++
	if confirmed > served {
		o.report(ruleConfirmed, fmt.Sprintf("%s accounts for %d served artifacts, but %s", n.Name, confirmed, unserved))
	}
}

// servedAllTheSame counts the served files that a status does not call confirmed. Each could hide a false confirmation.
func servedAllTheSame(n *vcluster.Node, t status.TreeStatus) (count int) {
	files, serves := n.Files(), n.Gateway.Serves()
	for _, it := range t.Release.Artifacts.Items {
		name := t.Name + "/" + it.Path
		isCountedAlready := it.State == "stuck" || it.IsOfSave() // such a file has a state of its own
		if !isCountedAlready && apim.IsArtifact(name) && files[name] != "" && files[name] == serves[name] {
			count++
		}
	}
	return count
}

// checkWriteBacks checks that a node has no file that only another gateway has written back.
func (o *oracle) checkWriteBacks(n *vcluster.Node) {
	for _, file := range n.WrittenBack() {
		if !n.Gateway.HasWrittenBack(file) {
			o.giveUp(ruleBad, fmt.Errorf("%s has received the write-back of %s", n.Name, file))
		}
	}
}

// deployment names a file on one gateway.
type deployment struct {
	node *vcluster.Node
	file string
}

// checkRepeats objects if a running gateway has deployed a file again with the same content, more often than users have given cause.
func (o *oracle) checkRepeats() {
	for _, n := range o.c.Gateways() {
		for _, repeat := range n.Gateway.TakeRepeated() {
			o.judgeRepeat(deployment{n, repeat.Name}, repeat.Content)
		}
	}
}

// judgeRepeat allows no repetition for a single change. Each further write may cause one, because it can
// bring the same content again, replace a version just as the deployer reads it, or be undone before a poll.
func (o *oracle) judgeRepeat(d deployment, content string) {
	defer o.lock()()
	versions := o.ledger[d.file] // none for a stock file
	writes := max(0, len(versions)-1) + o.rewrites[d.file]
	causes := writes
	if len(versions) > 0 && content != versions[0].content {
		causes--
	}

	o.repeats[d]++
	o.counts["repeated deployments judged"]++
	if o.repeats[d] > causes {
		o.report(ruleOnce, fmt.Sprintf("%s has deployed %s again, after %d writes", d.node.Name, d.file, writes))
	}
}

// writtenOver counts the writes that a restore beside a running gateway causes. A changed file is written again by its repair.
// A slow poll that has listed the restored file reads the repaired one, so both may deploy the same content.
func (o *oracle) writtenOver(before, after vcluster.Files, newTimes bool) {
	defer o.lock()()
	for file, content := range before {
		switch {
		case after[file] != content:
			o.rewrites[file] += 2
		case newTimes:
			o.rewrites[file]++
		}
	}
}

// isRefusedByWSO2 reports whether a write passes the check, and no gateway can deploy it.
func (w *write) isRefusedByWSO2() bool {
	return strings.Contains(w.content, apim.Missing) || strings.Contains(w.content, apim.Invalid)
}
