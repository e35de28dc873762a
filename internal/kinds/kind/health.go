package kind

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/kinds/webprobe"
)

const (
	// askTimeout is how long a URL may take to be chosen as the health hook.
	askTimeout = 3 * time.Second
	// maxEndpoints is how many URLs of a gateway are tried.
	maxEndpoints = 16
)

// Endpoint is a URL at which the configuration says that the gateway listens.
type Endpoint struct {
	url    string
	status int // of its answer; 0 if there was none
}

// Answers reports whether the gateway has answered at all.
func (e Endpoint) Answers() bool { return e.status > 0 }

func (e Endpoint) works() bool { return e.status > 0 && e.status < http.StatusInternalServerError }

// Endpoints asks those URLs that belong to this machine, unless the options make that needless.
func Endpoints(ctx context.Context, urls []string, o Options) (found []Endpoint) {
	for _, url := range urls {
		known := slices.ContainsFunc(found, func(e Endpoint) bool { return e.url == url })
		if !known && len(found) < maxEndpoints && url != "" && !webprobe.AsksElsewhere(ctx, url) {
			found = append(found, Endpoint{url: url})
		}
	}
	if o.DryRun || o.Health != "" {
		return found
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return await.All(found, func(e Endpoint) Endpoint { return Endpoint{url: e.url, status: webprobe.Status(ctx, e.url)} })
}

// HealthHook returns the strictest health hook that succeeds now.
func (p *Plan) HealthHook(found []Endpoint, o Options) string {
	const better = "--health URL sets a better one"
	first := func(fits func(Endpoint) bool) int { return slices.IndexFunc(found, fits) }
	answers := func(i int) string { return Command(o.Program, "probe", "http", found[i].url) }
	plain := func(e Endpoint) bool { return strings.HasPrefix(e.url, "http://") } // no certificate names a loopback address
	if o.Health != "" {
		return o.Health
	}
	if o.DryRun && len(found) > 0 {
		p.Note("health was not tried; without --dry-run, another is chosen if this one fails")
		if i := first(plain); i >= 0 {
			return found[i].url
		}
		return answers(0)
	}
	if i := first(func(e Endpoint) bool { return plain(e) && e.status > 0 && e.status < http.StatusBadRequest }); i >= 0 {
		return found[i].url
	}
	if i := first(Endpoint.works); i >= 0 {
		p.Note("%s answers %d, so health accepts any status below 500; %s", found[i].url, found[i].status, better)
		return answers(i)
	}
	if len(found) > 0 {
		p.Warn("%s does not answer well now, and health fails until it answers with a status below 500; %s", found[0].url, better)
		return answers(0)
	}
	p.Warn("no HTTP port was found, so there is no health hook: set one with --health URL")
	return ""
}
