package page

import (
	"bytes"
	"cmp"
	"html/template"
	"net/http"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/internal/report/overview"
	"github.com/gatesync/gatesync/internal/web/browse"
	"github.com/gatesync/gatesync/internal/web/session"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/repair"
)

// Screen is a document that Layout puts below the header and the navigation.
type Screen struct {
	Code     int // of the HTTP response; 0: 200
	Title    string
	Mark     string             // stands before the node's name in the browser's tab, in place of Title
	IsLive   bool               // the document describes the present, so the browser keeps it current
	Section  string             // the link of the navigation to mark, such as "/held"; may be empty
	Template *template.Template // made by Templates
	Name     string             // of the template that writes the inside of <main>
	Data     any
}

// Templates parses markup that is part of the program, and panics if it is wrong. The markup may
// use the functions of the page, and the templates "path" (a file name), "text" (a text with
// commands between backticks), "time" and "diff" (a browse.Diff).
func Templates(markup string) *template.Template {
	return template.Must(template.New("page").Funcs(template.FuncMap{
		"name": overview.Name, "short": short, "count": overview.Count[uint64], "size": overview.Size[int64], "pieces": overview.Pieces,
		"folders": func(path string) []string { return strings.SplitAfter(path, "/") }, // where a line may end
		"job":     overview.Job, "share": overview.Share,
		"plural": overview.Plural[int], "more": func(n, shown int) int { return n - shown },
		"int": func(n int) uint64 { return uint64(n) }, // of entries and files, which are never negative

		"link": link, "plain": plain, "ago": ago, "verb": verb, "rolloutLevel": rolloutLevel, "heldActions": pathActions,
		"revision": revisionText, "unix": func(ns int64) time.Time { return time.Unix(0, ns) },
		"role": diagnosis.RoleName, "revisions": diagnosis.Span,
		"sections": diagnosis.Sections, "isConflict": isConflict, "isOffered": isOffered, "copies": text.SavedCopies,
		"rolloutState": diagnosis.RolloutNodeState, "tabs": tabs, "hasRun": hasRun, "sameText": strings.EqualFold,
		"whole":  text.Path, // two long names may differ only in their middle
		"exact":  func(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" },
		"styles": func() template.CSS { return template.CSS(styles) }, //nolint:gosec // an embedded file
		"script": func() template.JS { return template.JS(script) },   //nolint:gosec // an embedded file
	}).Parse(layout + markup))
}

// Layout answers with a whole document. The caller has checked that the request may see it.
func (p *Page) Layout(w http.ResponseWriter, r *http.Request, s Screen) {
	node := p.audienceOf(r).lastStatus(r.Context())
	var members []browse.Member
	if p.source != nil {
		members = p.source.Members()
	}

	var body, whole bytes.Buffer
	if err := s.Template.ExecuteTemplate(&body, s.Name, s.Data); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	visitor, _ := signedInWith(r)
	frame := struct {
		Screen
		Node    status.NodeStatus
		Silence silence
		Session session.Session // zero without one
		Body    template.HTML
	}{s, node.Node, silenceOf(node, members), visitor.Session, template.HTML(body.String())} //nolint:gosec // our own templates
	if err := p.template.ExecuteTemplate(&whole, "layout", frame); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	p.setHeaders(w)
	w.WriteHeader(cmp.Or(s.Code, http.StatusOK))
	_, _ = w.Write(whole.Bytes()) // in one call, for sessionWriter; it fails when the client has left
}

func (p *Page) setHeaders(w http.ResponseWriter) {
	head := w.Header()
	head.Set("Cache-Control", "no-store")
	head.Set("Content-Security-Policy", p.policy)
	head.Set("Referrer-Policy", "same-origin") // with no-referrer, a browser hides the origin of a form
	head.Set("X-Content-Type-Options", "nosniff")
	head.Set("Content-Type", "text/html; charset=utf-8")
}

// tab is a link of the navigation.
type tab struct {
	Title, Link string
	Current     bool
}

func tabs(current string) []tab {
	to := func(title, link string) tab { return tab{title, link, link == current} }
	return []tab{
		to("Overview", "/"), to("Nodes", "/nodes"), to("Files", "/files"), to("History", "/history"),
		to("Saved copies", "/conflicts"), to("Held", "/held"), to("Rollouts", "/rollouts"),
	}
}

// isConflict reports whether the reason that a node has sent for a saved copy is that of a conflict.
func isConflict(why string) bool { return repair.ParseCopyReason(why).IsConflict() }

// isOffered reports whether the page offers to use a saved copy on all nodes.
func isOffered(c *pb.Conflict) bool {
	return c.GetUnusable() == "" && !repair.ParseCopyReason(c.GetWhy()).WasFound()
}
