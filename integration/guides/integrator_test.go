package guides

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/booted"
)

const (
	// reactionTime is how soon the take-back follows the line with which a gateway refuses a CAR.
	reactionTime = 5 * time.Second
	// slowDeployment is longer than a poll and health_after together.
	slowDeployment = 45 * time.Second
)

// The guide's section about Micro Integrator runs on two copies of the real product, and then releases that can harm
// clients. No situation needs an earlier one. `make test-integrator MI=DIR` runs it.
//
//test:integrator
func TestRealMicroIntegrator(t *testing.T) {
	product := os.Getenv("GATESYNC_MI")
	if product == "" {
		t.Skip("needs an unpacked Micro Integrator: make test-integrator MI=DIR")
	}
	g := start(t, "docs/wso2-products.md", 2)
	section := slices.DeleteFunc(g.blocks, func(b *block) bool { return b.section != "Micro Integrator" })
	if len(section) < 2 {
		t.Fatalf("%s lacks the commands for Micro Integrator", g.page)
	}
	for _, b := range section {
		b.hosts = []string{"gw1"}
	}
	g.blocks = nil // a run may select other situations

	microIntegrator.install(g, product)
	g.Must(t, "runuser -u wso2 -- mkdir -p "+integratorCARs+"; systemctl start mi")
	microIntegrator.awaitSuccess(g, g.Hosts...)
	setUpIntegrators(g, section[0])

	microIntegrator.play(g, []situation{
		{"the guide", func(g *guide) { releasesOfTheGuide(g, section[1:]) }},
		{"24 CARs", replaceCARsInTurn},
		{"24 CARs with a faulty one", correctOneOfMany},
		{"new file first", copyThenRemove},
		{"a refused update", refusedCARUpdate},
		{"a wrong role", releaseWithWrongRole},
		{"a refused copy", refusedCARCopy},
		{"a refused caller", refusedCaller},
		{"a cut-off library", cutOffLibrary},
		{"a slow refusal", slowRefusal},
		{"a slow success", slowSuccess},
		{"behind a balancer", handOverCARs},
		{"beside a faulty CAR", besideFaultyCAR},
	})
}

// setUpIntegrators runs the guide's first block, and pastes the command that it prints on the second host.
func setUpIntegrators(g *guide, setUp *block) {
	printed := g.runBlock(setUp)
	join := regexp.MustCompile(`gatesync up .*--token gs1-.*`).FindString(strings.ReplaceAll(printed, "\\\n", ""))
	if join == "" {
		g.t.Fatalf("no command for the next machine:\n%s", printed)
	}
	g.Hosts[1].Must(g.t, join)
	g.Hosts[0].Must(g.t, "gatesync wait --timeout 4m")
	g.expectHealthy()
}

// releasesOfTheGuide runs each block with the first CAR that it names.
func releasesOfTheGuide(g *guide, blocks []*block) {
	named := regexp.MustCompile(`(\w+)_([\d.]+)\.car`)
	for i, b := range blocks {
		found := named.FindStringSubmatch(b.text)
		if found == nil {
			g.t.Fatalf("%s:%d: the test knows only blocks that release a CAR", b.page, b.line)
		}
		c := car{name: found[1], version: found[2], answer: i + 1}
		c.pack(g)
		g.Hosts[0].Must(g.t, "install -D -t ~"+booted.User+"/target "+c.source())

		if said := g.runBlock(b); strings.Contains(said, "not confirmed") {
			g.t.Errorf("the gateways' logs were not understood: %s", said)
		}
		expectServed(g, c)
		expectOnlyVersion(g, c)
	}
}

// expectOnlyVersion ends the test unless each host has this file of the application, and no other.
func expectOnlyVersion(g *guide, c car) {
	g.t.Helper()
	g.everywhere("ls "+integratorCARs+" | grep ^"+c.name+"_", c.file())
}

// deployCARs publishes good CARs, which both hosts must serve when the command ends.
func deployCARs(g *guide, cars ...car) {
	g.t.Helper()
	confirmed(g, g.Hosts[0], publishCARs(g, cars...))
	expectServed(g, cars...)
}

// replaceCARsInTurn has a poll of the second host fall into the script.
func replaceCARsInTurn(g *guide) {
	var cars []car
	for i := range 24 {
		cars = append(cars, firstCAR(fmt.Sprintf("service%02d", i+1)))
	}
	replaceByHand(g, cars, 8*time.Second, "rm OLD; cp NEW .; sleep 0.5")
}

// copyThenRemove has a poll of the second host come before a deletion could have arrived on its own.
func copyThenRemove(g *guide) {
	replaceByHand(g, []car{firstCAR("billing")}, 700*time.Millisecond, "cp NEW . && rm OLD")
}

// replaceByHand deploys CARs, and runs a command for each on the first host. That begins some time before a poll of the second.
func replaceByHand(g *guide, old []car, lead time.Duration, command string) {
	gw1, gw2 := g.Hosts[0], g.Hosts[1]
	deployCARs(g, old...)

	script := "cd " + integratorCARs + "\n"
	var next []car
	var clients []*recorder
	for _, c := range old {
		c.next().pack(g)
		next = append(next, c.next())
		script += strings.NewReplacer("OLD", c.file(), "NEW", c.next().source()).Replace(command) + "\n"
		clients = append(clients, record(g, gw2, c.url(), time.Second))
	}
	const countClashes = "grep -c 'Duplicate swagger' " + integratorLog + " || true"
	clashesBefore := gw2.Must(g.t, countClashes)

	sleepUntilBeforePoll(g, gw2, lead)
	if err := gw1.RunAs("wso2", script).Err(); err != nil {
		g.t.Fatal(err)
	}
	if err := gw1.Run("gatesync wait --timeout 4m").Err(); err != nil {
		g.t.Error(err)
	}

	// Another try can cure a clash, but clients may have failed for a poll by then.
	if clashes := gw2.Must(g.t, countClashes); clashes != clashesBefore {
		g.t.Errorf("gw2 has seen two versions at once: its log had %q lines about that, and has %q", clashesBefore, clashes)
	}
	for _, client := range clients {
		if client.answers().longestOutage(version(1), version(2)).length() > stockPoll-2*time.Second {
			g.t.Errorf("an API was away for a whole poll: %s", client)
		}
	}
	expectServed(g, next...)
}

// expectOneCanary checks that a refused release has harmed one host only, and was taken back in time.
func expectOneCanary(g *guide, clients []*recorder, old car) {
	g.t.Helper()
	for _, client := range clients {
		client.awaitSuccess(g, version(old.answer))
	}
	time.Sleep(stockPoll) // a file that has reached the other host shows at its next poll

	var harmed []*recorder
	for _, client := range clients {
		g.t.Log(client)
		if !client.answers().only(version(old.answer)) {
			harmed = append(harmed, client)
		}
	}
	if len(harmed) != 1 {
		g.t.Fatalf("requests have failed on %d gateways; want only the canary", len(harmed))
	}
	expectServed(g, old)
	expectOnlyVersion(g, old)

	canary := harmed[0]
	refused := lastLogged(g, canary.host, "Error occurred while deploying the Carbon application: "+old.name+"_")
	takenBack := timeOn(g, canary.host, "stat -c %.3Z "+integratorCARs+"/"+old.file())
	servedAgain := canary.answers().longestOutage(version(old.answer)).to
	g.t.Logf("after the refusal, the old file was back in %s, and served in %s", takenBack.Sub(refused), servedAgain.Sub(refused))
	if takenBack.Sub(refused) > reactionTime {
		g.t.Errorf("the take-back came later than %s after the refusal", reactionTime)
	}
	if servedAgain.Sub(refused) > 2*stockPoll {
		g.t.Error("the canary needed more than two polls to serve the old version")
	}
}

// refusedCARUpdate names no rollout, because a new set-up has one.
func refusedCARUpdate(g *guide) {
	old := firstCAR("shop")
	deployCARs(g, old)
	clients := recordEverywhere(g, old.url())

	fails(g, publishCARs(g, old.faultyUpdate()), old.file(), missingClass)
	expectOneCanary(g, clients, old)
}

// releaseWithWrongRole publishes CARs that the product calls deployed, although it has left out their API.
// The product keeps the swagger definition of the second, so its canary needs a restart.
func releaseWithWrongRole(g *guide) {
	gw1, gw2 := g.Hosts[0], g.Hosts[1]
	old := firstCAR("catalog")
	deployCARs(g, old)
	spared := record(g, gw2, old.url(), time.Second)

	update := car{name: old.name, version: old.version, answer: old.answer + 1, role: "ApplicationServer", noSwagger: true}
	fails(g, publishCARs(g, update), "taken back", `the API "catalog"`, update.role)
	confirmed(g, gw1, "gatesync wait --timeout 4m")
	expectServed(g, old)

	update.noSwagger = false
	fails(g, publishCARs(g, update), "taken back", `the API "catalog"`, update.role, "needs a restart")
	fails(g, "gatesync wait --timeout 4m", "Restart the gateways")
	gw1.Must(g.t, "systemctl restart mi")
	gw1.Await(g.t, get(old.url()))
	gw1.Await(g.t, "gatesync wait --timeout 1m")
	expectServed(g, old)

	if !spared.answers().only(version(old.answer)) {
		g.t.Errorf("the release has passed its canary: %s", spared)
	}
}

// refusedCARCopy overwrites the CAR on the second host, without a command of gatesync.
func refusedCARCopy(g *guide) {
	gw1, gw2 := g.Hosts[0], g.Hosts[1]
	old := firstCAR("stock")
	deployCARs(g, old)
	spared := record(g, gw1, old.url(), time.Second)

	update := old.faultyUpdate()
	update.pack(g)
	gw2.Must(g.t, "cp "+update.source()+" "+integratorCARs)
	holds(g, gw2, "gatesync wait --timeout 4m", old.file(), missingClass, "gatesync restore")
	expectHeldCopy(g, gw2, update, spared)

	update.faulty = false
	update.pack(g)
	gw2.Must(g.t, "cp "+update.source()+" "+integratorCARs+" && gatesync wait --timeout 4m")
	expectServed(g, update)
}

// correctOneOfMany replaces 24 CARs by a script. The last one is faulty, and only that one is copied again.
func correctOneOfMany(g *guide) {
	gw1, gw2 := g.Hosts[0], g.Hosts[1]
	var old, next []car
	for i := range 24 {
		c := firstCAR(fmt.Sprintf("module%02d", i+1))
		old = append(old, c)
		next = append(next, c.next())
	}
	deployCARs(g, old...)

	last := &next[len(next)-1]
	last.faulty = true
	script := "cd " + integratorCARs + "\n"
	for i, c := range next {
		c.pack(g)
		script += fmt.Sprintf("rm %s; cp %s .; sleep 0.5\n", old[i].file(), c.source())
	}
	spared := record(g, gw2, last.url(), time.Second)
	if err := gw1.RunAs("wso2", script).Err(); err != nil {
		g.t.Fatal(err)
	}
	holds(g, gw1, "gatesync wait --timeout 4m", last.file(), missingClass, "gatesync restore")
	expectHeldCopy(g, gw1, *last, spared)

	last.faulty = false
	last.pack(g)
	gw1.Must(g.t, "cp "+last.source()+" "+integratorCARs+" && gatesync wait --timeout 4m")
	expectServed(g, next...)
	for _, c := range next {
		expectOnlyVersion(g, c)
	}
}

// expectHeldCopy checks that a faulty copy stays on its host, which leaves the balancer. spared asks the other host for that API.
func expectHeldCopy(g *guide, canary *booted.Host, faulty car, spared *recorder) {
	g.t.Helper()
	const readyz = "test $(curl -sS -o /dev/null -w %{http_code} 127.0.0.1:7947/readyz) = "
	canary.Await(g.t, readyz+"503")
	time.Sleep(2 * stockPoll) // a take-back, or a file that has reached the other host, would show by then

	canary.Must(g.t, "cmp "+faulty.source()+" "+integratorCARs+"/"+faulty.file())
	spared.host.Must(g.t, readyz+"200")
	if !spared.answers().only(version(1)) {
		g.t.Errorf("the other gateway has not kept the earlier version: %s", spared)
	}
}

// slowRefusal releases a new version whose backend times out, while the log is silent.
func slowRefusal(g *guide) {
	old := firstCAR("quotes")
	deployCARs(g, old)
	clients := recordEverywhere(g, old.url())

	next := old.next()
	next.wsdl = serveSlowWSDL(g, slowDeployment, "504 Gateway Timeout")
	fails(g, publishCARs(g, next)+" --remove carbonapps/"+old.file(), next.file(), "wsdl")
	expectOneCanary(g, clients, old)
}

// slowSuccess releases a new version that is good, but takes each host a long time.
func slowSuccess(g *guide) {
	old := firstCAR("prices")
	deployCARs(g, old)
	clients := recordEverywhere(g, old.url())

	next := old.next()
	next.wsdl = serveSlowWSDL(g, slowDeployment, "200 OK")
	confirmed(g, g.Hosts[0], publishCARs(g, next)+" --remove carbonapps/"+old.file())
	expectServed(g, next)

	var outages []outage
	for _, client := range clients {
		client.awaitSuccess(g, version(next.answer))
		g.t.Log(client)
		outages = append(outages, client.answers().longestOutage(version(old.answer), version(next.answer)))
	}
	if min(outages[0].length(), outages[1].length()) < slowDeployment/2 {
		g.t.Error("the deployment was not slow")
	}
	if outages[0].from.Before(outages[1].to) && outages[1].from.Before(outages[0].to) {
		g.t.Error("both gateways were without the API at once")
	}
}

// besideFaultyCAR lets both hosts refuse another team's CAR. Good releases must still pass, and a bad one stay on the canary.
func besideFaultyCAR(g *guide) {
	faulty := firstCAR("legacy").faultyUpdate()
	fails(g, publishCARs(g, faulty)+" --rollout off", faulty.file(), missingClass)
	for _, h := range g.Hosts {
		h.Await(g.t, "test $(curl -sS -o /dev/null -w %{http_code} 127.0.0.1:9201/healthz) = 500")
	}

	first := firstCAR("accounts")
	deployCARs(g, first)
	good := first.next()
	confirmed(g, g.Hosts[0], publishCARs(g, good)+" --remove carbonapps/"+first.file())
	expectServed(g, good)

	clients := recordEverywhere(g, good.url())
	fails(g, publishCARs(g, good.faultyUpdate()), good.file(), missingClass)
	expectOneCanary(g, clients, good)
}
