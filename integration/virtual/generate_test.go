package virtual

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/testbed/vcluster"
)

const (
	episodes    = 3  // the cluster settles after each
	maxFaults   = 3  // of one episode
	busySeconds = 15 // longer than a failed trial takes
	resync      = "gatesync resync --timeout 1m"
	// javaStart passes before a product's first line. Its log has milliseconds, so a file of the same one would seem newer.
	javaStart = "sleep 10ms"
)

// generator writes the script of a seed.
type generator struct {
	*rand.Rand
	script    strings.Builder
	kind      vcluster.Kind
	micro     bool // its WSO2 is Micro Integrator
	gateways  []string
	nodes     []string
	sites     []seededSite
	snapshots map[string]int // how many each node has
	versions  int
	days      int // see ageSnapshots
	mayGrow   bool
	// mayLose is false once a disk or the majority was lost in this episode. A second loss may take the last copy.
	mayLose bool
}

func pick[T comparable](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) say(format string, args ...any) { fmt.Fprintf(&g.script, format+"\n", args...) }

// generate returns a script. Any ten seeds in a row have each shape of a cluster with each gateway.
func generate(seed uint64) string {
	if seed >= firstTimerSeed {
		return generateWithTimer(seed)
	}
	shape := []struct {
		gateways int
		extra    vcluster.Role
	}{{2, ""}, {2, vcluster.Witness}, {2, vcluster.Observer}, {3, ""}, {5, ""}}[seed%5]
	g := &generator{
		Rand: rand.New(rand.NewPCG(seed, 0)), kind: []vcluster.Kind{vcluster.Nginx, vcluster.WSO2}[seed%2],
		snapshots: map[string]int{}, mayGrow: seed%5 == 0,
	}
	for i := range shape.gateways {
		g.join(fmt.Sprint("gw", i+1), vcluster.Member)
	}
	if shape.extra != "" {
		g.join(string(shape.extra), shape.extra)
	}
	product := g.kind
	if seed%8 == 3 {
		product, g.micro = vcluster.MicroIntegrator, true
	}
	g.say("cluster %s %d %s", product, shape.gateways, shape.extra)
	if seed%14 == 1 {
		g.say("%s: stop gateway; poll 3s; start gateway", strings.Join(g.gateways, ","))
	}
	if g.kind == vcluster.Nginx && seed%8 == 0 {
		g.say("all: gatesync config set trees.nginx.hooks.quiet 0s")
	}
	if g.kind == vcluster.Nginx && seed%8 == 4 {
		g.say("all: gatesync config set trees.nginx.hooks.quiet 3s,30s,10s")
	}
	if g.kind == vcluster.Nginx {
		g.addSites()
		if g.IntN(4) == 0 {
			g.moveApplication()
		}
	}
	spare := seed%3 == 0 // machines that are added or rebuilt join without this tree
	if spare {
		g.say("gw1: spare-add a; gatesync wait exits 0")
	}
	g.ageSnapshots()
	for i := range uint64(episodes) {
		g.episode(i == seed%episodes)
		if spare && i == 0 {
			g.endSpare()
		}
	}
	if seed%3 == 2 && shape.gateways > 2 {
		g.removeAndReplace()
	}
	if seed%3 == 1 {
		g.restoreBackup()
	}
	if g.kind == vcluster.WSO2 && g.IntN(3) == 0 {
		g.upgrade()
	}
	if g.kind == vcluster.WSO2 && !g.micro {
		g.saveAndFail()
	}
	if seed%3 == 0 {
		g.retireAndReturn()
	}
	if g.kind == vcluster.WSO2 && seed%3 == 1 {
		g.maintain()
	}
	return g.script.String()
}

// maintain takes a gateway out of service while a team releases, and starts it slowly. Only its own `wait` must wait for it.
func (g *generator) maintain() {
	file := artifact(g.kind, "maintained")
	g.say("gw2: %s; serving 503 5s", pick(g, "kill-gateway", "stop gateway", "gatesync drain --stay exits 0; stop gateway"))
	g.say("gw1: write %s one; gatesync wait --timeout 2m; says \"did not wait for gw2\"", file)
	g.say("gw2: launch")
	g.say("gw2: gatesync wait --timeout 5m; omits \"does not run\"; serves %s one &", file)
	g.say("gw2: sleep %ds; serving 503; start gateway", 1+g.IntN(90))
	g.say("await")
	g.say("gw2: gatesync drain --undo exits 0")
	g.say("settle")
}

// endSpare expects that the spare tree has survived the faults, and ends it. A later restore may bring it back.
func (g *generator) endSpare() {
	g.say("gw2: spare-add; spare-has a 1m")
	g.say("gw1,gw2: gatesync trees remove spare --force")
	g.say("gw2: spare-listed no 1m; spare-has a")
}

// removeAndReplace expects that a removed node stays out, and that its successor is ready only with the cluster's files.
func (g *generator) removeAndReplace() {
	file := artifact(g.kind, "successor")
	g.say("gw1: write %s one; gatesync wait --timeout 2m", file)
	g.say("gw2: gatesync remove gw2 exits 0; sleep 20s; readyz 503")
	g.say("gw2: rebuild; on; ready-serving %s one", file)
	g.say("settle")
}

func (g *generator) join(name string, role vcluster.Role) {
	if g.nodes = append(g.nodes, name); role != vcluster.Witness {
		g.gateways = append(g.gateways, name)
	}
}

func (g *generator) episode(busy bool) {
	g.mayLose = true
	for _, n := range g.nodes {
		g.say("%s: snapshot %d", n, g.snapshots[n])
		g.snapshots[n]++
	}
	g.ageSnapshots()
	if busy && g.kind == vcluster.Nginx {
		g.say("gw2: lose-pid-file")
	}
	if busy {
		g.say("busy %d", busySeconds)
	}
	g.work()
	if g.IntN(12) == 0 {
		g.loseMajority()
	} else {
		for range pick(g, 0, 1, 1, 2, 2, maxFaults, maxFaults) {
			g.fault()
			g.work()
		}
	}
	g.say("settle")
}

// work lets some users begin, and time pass.
func (g *generator) work() {
	switch {
	case g.micro:
		g.microWork()
	case g.kind == vcluster.WSO2:
		g.wso2Work()
	case g.kind == vcluster.Nginx:
		g.siteWork()
	}
	for range 1 + g.IntN(3) {
		n := pick(g, g.gateways...)
		g.say("%s: %s &", n, g.task(n))
		g.say("sleep %s", pick(g, "1ms", "100ms", "1s", "3s"))
	}
	g.say("sleep %s", pick(g, "0s", "0s", "5s", "20s", "50s"))
}

// task returns the steps of one user.
func (g *generator) task(n string) string {
	g.versions++
	text := fmt.Sprint("v", g.versions)
	file := artifact(g.kind, pick(g, "shared", "shared", n, text))
	wait := fmt.Sprintf("sleep %s; gatesync wait --timeout 1m %s", pick(g, "0s", "0s", "2s", "15s"), pick(g, "", file))
	bad := vcluster.Typo
	if g.kind == vcluster.Nginx { // without a rollout, only the check protects WSO2
		bad = pick(g, bad, vcluster.Harmful, vcluster.Harmful)
	}
	if g.kind == vcluster.Nginx && g.versions%4 == 0 {
		wait = "reload; " + wait
	}
	switch g.IntN(15) {
	case 0, 1:
		return fmt.Sprintf("write %s %s", file, text)
	case 2, 3:
		return fmt.Sprintf("publish %s %s", file, pick(g, text, text, text+bad))
	case 4:
		return fmt.Sprintf("write %s %s; %s", file, text+largeWord, wait)
	case 5, 6:
		if bad == vcluster.Typo {
			return fmt.Sprintf("write %[1]s %[2]s%[3]s; %[4]s; write %[1]s %[2]s", file, text, bad, wait)
		}
		return fmt.Sprintf("write %s %s; %s", file, text+bad, wait)
	case 7, 8:
		return fmt.Sprintf("gatesync lock job --timeout %s -- job %s %s %s",
			pick(g, "10s", "1m"), pick(g, "1s", "10s", "40s"), artifact(g.kind, "counter"), text)
	case 9:
		size := map[vcluster.Kind]int{vcluster.Nginx: 9, vcluster.WSO2: 24}[g.kind] // the guard holds so many deletions
		batch := artifact(g.kind, fmt.Sprintf("%s-{1..%d}", text, size))
		return fmt.Sprintf("write %[1]s %[2]s; gatesync wait; sleep 5s; remove %[1]s; gatesync wait; %[3]s", batch, text, approvalOf(batch))
	case 10:
		return resync
	case 11, 12:
		return g.secondTree(n, text)
	}
	return fmt.Sprintf("write %s %s; %s", file, text, wait)
}

// secondTree returns the steps that renew a site's certificate, or change a tenant or a CAR.
func (g *generator) secondTree(n, text string) string {
	if g.micro {
		return fmt.Sprintf("write server/carbonapps/own-%s.car %s; gatesync wait", n, text)
	}
	if g.kind == vcluster.WSO2 {
		return fmt.Sprintf("write tenants/1/synapse-configs/default/api/%s.xml %s; gatesync wait", n, text)
	}
	return fmt.Sprintf("write certs/%[1]s.crt %[2]s; sleep %[3]s; write certs/%[1]s.key %[2]s; "+
		"write %[4]s %[5]scerts/%[1]s.crt; gatesync wait",
		n, text, pick(g, "0s", "2s"), artifact(g.kind, "tls-"+n), vcluster.Needs)
}

func (g *generator) other(than string) string {
	return pick(g, slices.DeleteFunc(slices.Clone(g.nodes), func(n string) bool { return n == than })...)
}

func (g *generator) fault() {
	n := pick(g, g.nodes...)
	switch choice := g.IntN(23); {
	case choice >= 20:
		g.reinstall()
	case choice < 6 && g.mayLose:
		g.loseDisk(n)
	case choice == 6 && g.mayGrow:
		g.mayGrow = false
		g.join("gw3", vcluster.Member)
		g.say("add gw3")
	case choice < 13:
		g.say("%s: %s", n, pick(g, "off", "off", "off; on", "reboot", "freeze", "freeze", "stop daemon"))
	case choice == 13:
		g.say("%s: stop gateway", pick(g, g.gateways...))
	case choice == 14:
		g.say("%s: stop daemon; %s", g.running(), pick(g, resync, "stop gateway; "+resync+"; start gateway"))
	default:
		link := pick(g, "cut", "cut", "cut", "drop", "firewall", "delay 150ms", "delay 400ms", "throttle 40000", "throttle 8000")
		g.say("%s %s %s", link, n, pick(g, "", "", g.other(n)))
	}
}

// reinstall updates one gateway. The directory of nginx counts as new only if its daemon sees it missing.
func (g *generator) reinstall() {
	n, before, gap := g.running(), "sleep 5s", "10s"
	if g.kind == vcluster.WSO2 {
		before, gap = pick(g, "sleep 1s", "sleep 1s; stop daemon"), pick(g, "0s", "1s", gap)
	}
	g.say("await")
	g.say("%s: %s; reinstall %s; %s; start gateway", n, before, gap, pick(g, "sleep 0s", resync+"; "+javaStart))
}

// upgrade gives all gateways another version, one after the other.
func (g *generator) upgrade() {
	version := "3.2.0"
	if g.micro {
		version = "4.6.0"
	}
	for _, n := range g.gateways {
		g.say("%s: reinstall 1s %s; %s; start gateway; readyz 200 1m", n, version, pick(g, "sleep 0s", resync+" exits 0; "+javaStart))
		g.say("%s: write %s %s; gatesync wait exits 0", pick(g, g.gateways...), artifact(g.kind, "shared"), n)
	}
	g.say("settle")
}

// running switches a gateway on, and returns it.
func (g *generator) running() string {
	n := pick(g, g.gateways...)
	g.say("%s: on", n)
	return n
}

func (g *generator) loseDisk(n string) {
	g.mayLose = false
	if g.snapshots[n] == 0 || g.IntN(5) < 2 {
		g.say("%s: rebuild; sleep %s; on", n, pick(g, "1s", "10s"))
		return
	}
	part := pick(g, vcluster.WholeDisk, vcluster.WholeDisk, vcluster.DataOnly, vcluster.TreesOnly)
	g.say("%s: restore %d %s; sleep 1s; on", n, g.IntN(g.snapshots[n]), part)
}

// loseMajority leaves one gateway, which recovers. The others return when the cluster settles.
func (g *generator) loseMajority() {
	survivor := pick(g, "gw1", "gw2")
	for _, n := range g.nodes {
		if n != survivor {
			g.say("%s: off", n)
		}
	}
	g.say("%s: sleep 10s; gatesync recover --yes", survivor)
	g.work()
}
