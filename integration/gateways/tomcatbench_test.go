package gateways

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
)

// This file measures how long a release takes on two Tomcats behind HAProxy, and what a faulty one costs.
// The scenario tomcat of `make bench` runs it.

const (
	measuredStart = 3 * time.Second // of the application
	// Each loadPace, one request begins that is answered at once, and one that takes slowAnswer.
	loadPace   = 100 * time.Millisecond
	slowAnswer = 2 * time.Second
	// firstChecks is how long a daemon that has just started listens for balancers.
	firstChecks = 36 * time.Second
	// authorReacts is how long a faulty WAR stays, if nothing takes it back.
	authorReacts = time.Minute
)

// deployedShop matches the line by which Tomcat serves a version. Requests for that would keep a gateway from its turn.
var deployedShop = regexp.MustCompile(`shop[#\d]*\.war\] has finished`)

// releaseWay is one way to bring a WAR to both Tomcats.
type releaseWay struct {
	name    string
	setUp   tomcatSetUp
	release func(*tomcatFarm, webApp)
	// publish is the command of that release, which may fail. It is nil for a copy.
	publish func(*tomcatFarm, webApp) (said string, code int)
}

func releaseWays() []releaseWay {
	stock, short := tomcatSetUp{poll: 10 * time.Second}, tomcatSetUp{poll: time.Second, host: failsWithServlet}
	versions := tomcatSetUp{poll: time.Second, host: takesVersions}
	asVersion := func(f *tomcatFarm, app webApp) { f.expectVersionReleased(app) }
	publishVersion := func(f *tomcatFarm, app webApp) (string, int) { return f.publishVersion(f.gw1, app) }
	return []releaseWay{
		{"copy", stock, (*tomcatFarm).copyToAll, nil},
		{"copy-short", short, (*tomcatFarm).copyToAll, nil},
		{"turns", stock, (*tomcatFarm).releaseInTurns, (*tomcatFarm).publish},
		{"turns-short", short, (*tomcatFarm).releaseInTurns, (*tomcatFarm).publish},
		{"versions-short", versions, asVersion, publishVersion},
	}
}

// isCopy reports whether the Tomcats run without nodes.
func (way releaseWay) isCopy() bool { return way.publish == nil }

// copyToAll does what a rename in a shared directory does.
func (f *tomcatFarm) copyToAll(app webApp) {
	for _, m := range f.machines() {
		whole := filepath.Join(m.base, "temp", app.file)
		f.write(whole, f.pack(app))
		if err := os.Rename(whole, filepath.Join(m.tree, app.file)); err != nil {
			f.t.Fatal(err)
		}
	}
}

func (f *tomcatFarm) releaseInTurns(app webApp) {
	if said, code := f.publish(app); code != 0 || strings.Count(said, "leaves the balancer") != 2 {
		f.t.Fatal("the release has failed, or has had no turns")
	}
}

// BenchmarkTomcatRelease reports the mean time until both Tomcats serve a release, and the failed requests of all releases.
// Each four releases begin at moments that are spread evenly over one poll. One faulty release follows.
func BenchmarkTomcatRelease(b *testing.B) {
	for _, way := range releaseWays() {
		b.Run(way.name, way.measure)
	}
}

func (way releaseWay) measure(b *testing.B) {
	f := installTomcats(b, way.setUp, shopVersion(0))
	if !way.isCopy() {
		f.startNodes()
	}
	f.gw1.awaitVersion("/health", 1)
	f.gw2.awaitVersion("/health", 1)
	balancer := f.startHAProxy(haproxyPlay{})
	if !way.isCopy() {
		f.pause(firstChecks)
	}

	// Tomcat polls at multiples of its delay after a deployment. The first release only shows when that is.
	polledAt, _ := f.timeRelease(way, 1)
	stopLoad := f.startMixedLoad(balancer)
	f.pause(slowAnswer)

	var sum time.Duration
	phases, count := []time.Duration{3, 7, 1, 5}, 0 // in eighths of a poll
	for b.Loop() {
		poll := way.setUp.poll
		f.pause((poll + poll*phases[count%len(phases)]/8 - time.Since(polledAt)%poll) % poll)

		count++
		var took time.Duration
		polledAt, took = f.timeRelease(way, 1+count)
		sum += took
	}

	b.ReportMetric(sum.Seconds()/float64(count), "s/release")
	b.ReportMetric(float64(stopLoad()), "failed")

	stopLoad = f.startMixedLoad(balancer)
	f.releaseFaulty(way, 1+count)
	b.ReportMetric(float64(stopLoad()), "failed/fault")
}

// releaseFaulty releases a WAR that cannot start. It returns when both Tomcats serve the good version again.
func (f *tomcatFarm) releaseFaulty(way releaseWay, goodVersion int) {
	good := shopVersion(goodVersion)
	good.start = measuredStart
	faulty := shopVersion(goodVersion + 1)
	faulty.isFaulty = true

	if way.isCopy() {
		f.copyToAll(faulty)
		f.pause(authorReacts)
		f.copyToAll(good)
	} else if _, code := way.publish(f, faulty); code != 1 {
		f.t.Fatalf("the faulty release has ended with %d", code)
	}

	for _, m := range f.machines() {
		m.awaitVersion("/shop", goodVersion)
	}
	f.pause(2 * slowAnswer) // the balancer notices that
}

// timeRelease returns when gw1 has deployed a version, and how long both have needed.
func (f *tomcatFarm) timeRelease(way releaseWay, version int) (onFirst time.Time, took time.Duration) {
	var deployedAt [2]time.Time
	var watches sync.WaitGroup
	for i, m := range f.machines() {
		deployments := func() int { return len(deployedShop.FindAllString(m.tomcat.tail(math.MaxInt), -1)) }
		before := deployments()
		watches.Go(func() {
			hasDeployed := func(context.Context) bool { return deployments() > before }
			if err := await.PollWithin(f.t.Context(), 5*time.Minute, 50*time.Millisecond, hasDeployed); err != nil {
				f.t.Errorf("%s has not deployed version %d: %v", m.name, version, err)
			}
			deployedAt[i] = time.Now()
		})
	}

	app := shopVersion(version)
	app.start = measuredStart
	begun := time.Now()
	way.release(f, app)
	watches.Wait()
	if f.t.Failed() {
		f.t.FailNow()
	}

	f.expectServed("/shop", version)
	f.pause(2 * slowAnswer) // the earlier version ends its requests
	return deployedAt[0], max(deployedAt[0].Sub(begun), deployedAt[1].Sub(begun))
}

// startMixedLoad sends quick and slow requests, whether they are answered or not. stop returns how many have failed.
func (f *tomcatFarm) startMixedLoad(url string) (stop func() int64) {
	var requests sync.WaitGroup
	var failed atomic.Int64
	c := f.balancerClient(true)
	send := func(pause time.Duration) {
		req, err := http.NewRequest(http.MethodGet, url+"/shop/version.txt", nil)
		if err == nil {
			req.Header.Set("Pause", fmt.Sprint(pause.Milliseconds()))
			err = expectVersion(c, req)
		}
		if err != nil {
			failed.Add(1)
		}
	}

	stopSending := periodic.InBackground(f.t.Context(), func(ctx context.Context) {
		periodic.Every(ctx, loadPace, func() {
			requests.Go(func() { send(0) })
			requests.Go(func() { send(slowAnswer) })
		})
	})
	return func() int64 {
		stopSending()
		requests.Wait()
		return failed.Load()
	}
}
