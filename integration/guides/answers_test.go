package guides

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/testbed/booted"
)

// This file records what the clients of one real gateway get while a test changes an API.

// stockPoll is the time between two looks of a product's deployer.
const stockPoll = 15 * time.Second

var versionInAnswer = regexp.MustCompile(`version \d+\.`)

// version returns the answer of an API's version.
func version(number int) string { return fmt.Sprintf("version %d.", number) }

// answer is the result of one request: the API's version, or else the HTTP status or the error.
type answer struct {
	at   time.Time
	text string
}

// answers are those of one API on one gateway, the oldest first.
type answers []answer

// ask sends one request.
func (c *client) ask(url string) string {
	resp, err := c.http.Get(url)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()

	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error()
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Sprint(resp.StatusCode)
	}
	if found := versionInAnswer.Find(body); found != nil {
		return string(found)
	}
	return fmt.Sprintf("200 with %.80q", body)
}

// recorder asks one gateway for one API again and again.
type recorder struct {
	host *booted.Host
	url  string

	mu   sync.Mutex
	got  answers
	last string // the answer after which it asks no more
}

// record begins to ask a host for a URL. It ends with the test.
func record(g *guide, h *booted.Host, url string, interval time.Duration) *recorder {
	r := &recorder{host: h, url: url}
	c := newClient(h)
	stop := periodic.InBackground(g.t.Context(), func(ctx context.Context) {
		for {
			text := c.ask(url)
			r.mu.Lock()
			r.got = append(r.got, answer{time.Now(), text})
			done := text == r.last
			r.mu.Unlock()

			if done || await.For(ctx, interval) != nil {
				return
			}
		}
	})
	g.t.Cleanup(stop)
	return r
}

// recordEverywhere returns a recorder for each host, in the order of the hosts.
func recordEverywhere(g *guide, url string) (recorders []*recorder) {
	for _, h := range g.Hosts {
		recorders = append(recorders, record(g, h, url, requestInterval))
	}
	return recorders
}

func (r *recorder) answers() answers {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.got)
}

// await returns when a request that ends after this call gets an answer.
func (r *recorder) awaitSuccess(g *guide, want string) {
	g.t.Helper()
	called := time.Now()
	awaitSuccess(g.t, func() error {
		if got := r.answers(); len(got) > 0 && got[len(got)-1].at.After(called) && got[len(got)-1].text == want {
			return nil
		}
		return fmt.Errorf("want %q: %s", want, r)
	})
}

// stopAt ends the requests with the next answer of this kind.
func (r *recorder) stopAt(last string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last = last
}

// served waits for the first answer of a kind, and returns its time.
func (r *recorder) served(g *guide, want string) (at time.Time) {
	g.t.Helper()
	awaitSuccess(g.t, func() error {
		for _, a := range r.answers() {
			if a.text == want {
				at = a.at
				return nil
			}
		}
		return fmt.Errorf("want %q: %s", want, r)
	})
	return at
}

// String lists the runs of equal answers.
func (r *recorder) String() string {
	var runs []string
	for rest := r.answers(); len(rest) > 0; {
		length := slices.IndexFunc(rest, func(a answer) bool { return a.text != rest[0].text })
		if length < 0 {
			length = len(rest)
		}
		runs = append(runs, fmt.Sprintf("%d × %q from %s", length, rest[0].text, rest[0].at.Format("15:04:05.0")))
		rest = rest[length:]
	}
	return fmt.Sprintf("%s answers %s with %s", r.host.Name, r.url, strings.Join(runs, ", "))
}

// only reports whether there are answers, and all are among the good ones.
func (all answers) only(good ...string) bool {
	return len(all) > 0 && !slices.ContainsFunc(all, func(a answer) bool { return !slices.Contains(good, a.text) })
}

// outage is a run of failed requests. It ends with the next good answer, or with the last request.
type outage struct{ from, to time.Time }

func (o outage) length() time.Duration { return o.to.Sub(o.from) }

// longestOutage returns the longest run of answers that are not among the good ones. Without any, its length is 0.
func (all answers) longestOutage(good ...string) (longest outage) {
	var current outage
	failing := false
	for _, a := range all {
		failed := !slices.Contains(good, a.text)
		if failed && !failing {
			current.from = a.at
		}
		if failed || failing {
			current.to = a.at
		}
		if current.length() > longest.length() {
			longest = current
		}
		failing = failed
	}
	return longest
}
