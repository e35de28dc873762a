package webprobe

import (
	"context"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gatesync/gatesync/internal/base/await"
)

const (
	// AnswerTimeout is longer than HAProxy's three attempts to reach a backend.
	AnswerTimeout = 5 * time.Second
	// hostsAtOnce is how many names are asked at a time. The routes of one name are asked one after the other, with requestGap.
	hostsAtOnce = 8
	requestGap  = 2 * time.Millisecond
	// maxGap bounds the wait for a rate limit.
	maxGap = time.Second
	// contendedTries makes it unlikely that all connections reach the good one of two sockets.
	contendedTries = 12
)

// pacer sends requests no faster than the rate limits allow. Sites may share a limit, so all limited ones take turns.
type pacer struct {
	mu   sync.Mutex
	last time.Time // of a request to a limited site
}

// askAll returns the answers of some routes. Those that were not asked before the end have the zero value.
// A request that has begun by then gets its whole time.
func (p *pacer) askAll(ctx context.Context, routes []Route, end time.Time) []answer {
	var hosts [][2]string
	byHost := map[[2]string][]int{}
	for i, r := range routes {
		host := [2]string{r.Server, r.Host}
		if byHost[host] == nil {
			hosts = append(hosts, host)
		}
		byHost[host] = append(byHost[host], i)
	}

	answers := make([]answer, len(routes))
	var requests errgroup.Group
	requests.SetLimit(hostsAtOnce)
	for _, host := range hosts {
		requests.Go(func() error {
			for n, i := range byHost[host] {
				if time.Now().After(end) || n > 0 && await.For(ctx, requestGap) != nil {
					break
				}
				answers[i] = p.ask(ctx, routes[i])
			}
			return nil
		})
	}
	_ = requests.Wait() // the answers have the errors
	return answers
}

// ask returns the answer of one route. A refusal by a rate limit gets a second try.
func (p *pacer) ask(ctx context.Context, r Route) answer {
	a := p.askOnce(ctx, r)
	if a.limited && r.Limit != nil && r.Limit.Gap <= maxGap {
		a = p.askOnce(ctx, r)
	}
	for try := 1; a.serves() && try < r.tries(a.took); try++ {
		a = p.askOnce(ctx, r)
	}

	if r.follows != nil && a.serves() {
		a.loop = p.findLoop(ctx, r, a)
		a.followed = true
	}
	return a
}

// tries returns how many good answers show that a route works, if one takes some time.
func (r Route) tries(took time.Duration) int {
	switch {
	case r.Contended:
		return contendedTries
	case r.thorough && r.Unchecked > 1 && took < slowAnswer:
		return min(2*r.Unchecked, contendedTries) // other clients take some of the turns
	}
	return 1
}

func (p *pacer) askOnce(ctx context.Context, r Route) answer {
	if r.Limit != nil && await.For(ctx, p.reserve(r.Limit.Gap)) != nil {
		return answer{}
	}

	began := time.Now()
	limited, cancel := context.WithTimeout(ctx, AnswerTimeout)
	defer cancel()
	a := r.ask(limited)
	if ctx.Err() != nil {
		return answer{}
	}

	a.began = began
	a.took = time.Since(began)
	byOwnLimit := r.Limit != nil && a.connected && !a.late && a.status == r.Limit.Status
	isWanted := r.isListed() && a.status == r.Want
	a.limited = (a.status == http.StatusTooManyRequests || byOwnLimit) && !isWanted
	return a
}

// reserve returns how long the next request to a limited site has to wait.
func (p *pacer) reserve(gap time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	gap = min(gap, maxGap)
	delay := max(0, time.Until(p.last.Add(gap+gap/10)))
	p.last = time.Now().Add(delay)
	return delay
}
