package page

import (
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed" // for the template, the styles and the script
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"maps"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/internal/report/overview"
	"github.com/gatesync/gatesync/internal/web/browse"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

var (
	//go:embed page.html
	markup string
	//go:embed layout.html
	layout string
	//go:embed page.css
	styles string
	//go:embed page.js
	script string
)

// parts are the templates that change while a page is open. Each is the inside of the
// element with this id.
var parts = [...]string{"title", "head", "verdict", "cluster", "trees", "hour", "latest", "remarks"}

const (
	refreshInterval = time.Second // how often a node is asked at the most
	pauseFactor     = 20          // times what a look has taken, until the next one
	gatherTimeout   = 8 * time.Second
	surveyTimeout   = 400 * time.Millisecond // for the held paths and saved copies of other nodes
	sendTimeout     = 10 * time.Second       // for a browser that does not read
)

// Page is the handler of / and /events.
type Page struct {
	source   browse.Source // of the views; may be nil
	template *template.Template
	policy   string
	token    atomic.Pointer[string] // for browsers on other machines; "": they see nothing
	stopping chan struct{}
	stop     sync.Once
	node     atomic.Pointer[status.NodeStatus] // as of the last look, for the header

	tokenAlways         atomic.Bool
	visitors, operators audience
}

// audience has the overview for the browsers with a session, or for those without one.
type audience struct {
	gatherer overview.Gatherer

	mu    sync.Mutex
	until time.Time // look is good enough until then
	look  map[string]template.HTML
	err   error
}

// New returns the page of a node. Browsers on other machines need the token. If it is
// empty, they see nothing.
func New(g overview.Gatherer, token string) *Page {
	t := Templates(markup)
	p := &Page{
		template: t, stopping: make(chan struct{}),
		policy: "default-src 'none'; img-src data:; connect-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'; style-src " +
			sourceHash(styles) + "; script-src " + sourceHash(script),
	}
	p.operators.gatherer = g
	p.visitors.gatherer = overview.Gatherer{Source: publicNode{g.Source}, Advise: g.Advise}
	p.SetToken(token)
	return p
}

// SetToken replaces the token.
func (p *Page) SetToken(token string) { p.token.Store(&token) }

// SetTokenAlways sets whether browsers on this machine need the token, too.
func (p *Page) SetTokenAlways(always bool) { p.tokenAlways.Store(always) }

// sourceHash names an inline style or script in a Content-Security-Policy.
func sourceHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// Stop ends all streams of events.
func (p *Page) Stop() { p.stop.Do(func() { close(p.stopping) }) }

// Document answers with the whole page.
func (p *Page) Document(w http.ResponseWriter, r *http.Request) {
	if !p.admits(w, r) {
		return
	}
	look, err := p.current(r.Context())
	p.setHeaders(w)
	if err != nil {
		http.Error(w, "the daemon does not answer: "+err.Error(), http.StatusServiceUnavailable)
		return
	}
	p.Layout(w, r, Screen{Section: "/", Template: p.template, Name: "overview", Data: look})
}

// Events sends each part of the page that changes, until the browser leaves.
func (p *Page) Events(w http.ResponseWriter, r *http.Request) {
	if !p.admits(w, r) {
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // nginx would keep the events back
	out := http.NewResponseController(w)
	_ = out.SetReadDeadline(time.Time{}) // the server's own would end the stream
	tick := time.Tick(refreshInterval)
	sent := map[string]template.HTML{}
	for {
		look, err := p.current(r.Context())
		changed := maps.Clone(look)
		maps.DeleteFunc(changed, func(id string, html template.HTML) bool { return sent[id] == html })
		text := "event: lost\ndata: 1\n\n"
		if err == nil {
			b, _ := json.Marshal(changed) // a map of strings always can be
			text = "data: " + string(b) + "\n\n"
			maps.Copy(sent, changed)
		}
		_ = out.SetWriteDeadline(time.Now().Add(sendTimeout))
		if _, err := w.Write([]byte(text)); err != nil || out.Flush() != nil {
			return
		}
		select {
		case <-r.Context().Done():
			return
		case <-p.stopping:
			return
		case <-tick:
		}
	}
}

// current returns the present parts of the page. The browsers of an audience share one look at the node,
// and a node that needs long for an answer is asked less often.
func (p *Page) current(ctx context.Context) (map[string]template.HTML, error) {
	a, cluster := &p.visitors, browse.Source(publicCluster{p.source})
	if ctx.Value(signedInKey{}) != nil {
		a, cluster = &p.operators, p.source
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Now().Before(a.until) {
		return a.look, a.err
	}
	begun := time.Now()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), gatherTimeout) // the answer is for others, too
	defer cancel()
	var o *overview.Overview
	if o, a.err = a.gatherer.Gather(ctx); a.err == nil {
		p.node.Store(new(o.Status.Node))
		a.look, a.err = p.render(ctx, o, browse.Browser{Source: cluster})
	}
	now := time.Now()
	a.until = now.Add(max(refreshInterval-50*time.Millisecond, pauseFactor*now.Sub(begun)))
	return a.look, a.err
}

// facts is the data of the templates.
type facts struct {
	*overview.Overview
	adviser
	Picture picture
	Charts  []chart

	Finding status.Finding // see About
	Held    browse.Survey[*pb.HeldItem]
	Copies  browse.Survey[*pb.Conflict]
	Changed func(revision uint64) overview.Revision // nil without the views, or if all is well
}

// About returns the data of the template that names the files of a finding.
func (f facts) About(finding status.Finding) facts {
	f.Finding = finding
	return f
}

// render returns the inside of each part.
func (p *Page) render(ctx context.Context, o *overview.Overview, b browse.Browser) (map[string]template.HTML, error) {
	data := facts{Overview: o, adviser: adviser{o.Status}, Picture: draw(o), Charts: charts(o.LastHour())}
	if p.source != nil && o.Verdict.Level != overview.Well {
		ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
		defer cancel()
		data.Held, _ = b.AllHeld(ctx, "", 1) // only the name of a node can be wrong
		data.Copies, _ = b.AllConflicts(ctx, "", 1)
		data.Changed = func(revision uint64) overview.Revision {
			c, _ := b.Commit(manifest.Revision(revision)) // a revision that has left the history names no files
			return overview.RevisionOf(c)
		}
	}
	out := map[string]template.HTML{}
	for _, id := range parts {
		var b bytes.Buffer
		if err := p.template.ExecuteTemplate(&b, id, data); err != nil {
			return nil, fmt.Errorf("draw %s: %w", id, err)
		}
		out[id] = template.HTML(b.String()) //nolint:gosec // our own templates made it
	}
	return out, nil
}
