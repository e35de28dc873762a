package cli

import (
	"fmt"
	"strings"
	"time"

	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/base/text"
)

type jsonPush struct {
	Target    string         `json:"target"`
	Error     string         `json:"error,omitempty"` // of a target that failed, if there are several
	Tree      string         `json:"tree"`
	Added     uint64         `json:"added"`
	Changed   uint64         `json:"changed"`
	Deleted   uint64         `json:"deleted"`
	Unchanged uint64         `json:"unchanged"`
	Files     int            `json:"files_sent"`
	Content   int64          `json:"content_bytes"`
	Resumed   int64          `json:"resumed_bytes"`
	Total     int64          `json:"total_bytes"`
	Sent      int64          `json:"wire_sent"`
	Received  int64          `json:"wire_received"`
	Paths     []jsonPushPath `json:"paths"`
}

type jsonPushPath struct {
	jsonPath
	What string `json:"what"`
	Why  string `json:"why,omitempty"`
	Size int64  `json:"size"`
}

func newJSONPushes(pushes []*targetPush) []jsonPush {
	out := []jsonPush{}
	for _, p := range pushes {
		for _, s := range p.done {
			out = append(out, jsonPush{
				Target: p.name, Tree: s.Tree, Added: s.Added, Changed: s.Changed, Deleted: s.Deleted, Unchanged: s.Unchanged,
				Files: s.Files, Content: s.Content, Resumed: s.Resumed, Total: s.Total, Sent: s.Sent, Received: s.Received,
				Paths: listOf(s.Lines, func(l target.Line) jsonPushPath { return jsonPushPath{newJSONPath(l.Path), l.What, l.Why, l.Size} }),
			})
		}
		if p.err != nil {
			out = append(out, jsonPush{Target: p.name, Error: message(p.err), Paths: []jsonPushPath{}})
		}
	}
	return out
}

// printPush prints the result of one target as text. quiet prints only what needs attention, and with several, lines name their target.
func (a *app) printPush(p *targetPush, quiet, several bool) {
	for _, s := range p.done {
		for _, warning := range s.Warnings {
			fmt.Fprintf(a.Stderr, "warning: %s: %s\n", text.Name(p.name), warning)
		}
		if !quiet || s.Differences() > 0 {
			a.printPushedTree(p, s, several)
		}
	}
	if p.err != nil && several {
		fmt.Fprintf(a.textErr(), "%s: failed: %s\n", text.Name(p.name), message(p.err))
	}
}

func (a *app) printPushedTree(p *targetPush, s target.Summary, several bool) {
	w, name := a.textOut(), s.Tree
	if several {
		name = text.Name(p.name) + " " + name
	}
	for _, l := range s.Lines {
		fmt.Fprintf(w, "%-7s %s: %s%s\n", l.What, name, text.Path(string(l.Path)), because(l.Why))
	}
	if p.options.Push.DryRun {
		fmt.Fprintf(w, "%s: %s, %s unchanged\n", name, text.Plural(s.Differences(), "difference"), text.Count(s.Unchanged))
		return
	}
	fmt.Fprintf(w, "%s: %s\n", name, pushSummary(s, p.took))
	a.adviseOnKept(p, s)
}

// adviseOnKept prints the commands that show what a push has replaced.
func (a *app) adviseOnKept(p *targetPush, s target.Summary) {
	w, where, unnamed := a.textOut(), "", false
	if p.options.To.Listener != "" {
		where = " on the target"
	}
	for _, l := range s.Lines {
		fate := map[string]string{target.WhatKept: "replaced", target.WhatDeleted: "deleted"}[l.What]
		if id := s.Conflicts[l.Path]; fate != "" && id != "" {
			command := p.options.ConflictsCommand(s, "show", id)
			fmt.Fprintf(w, "to see the %s %s, run%s `%s`\n", fate, text.Path(string(l.Path)), where, command)
		} else if fate != "" {
			unnamed = true
		}
	}
	if command := p.options.ConflictsCommand(s); unnamed && command != "" {
		fmt.Fprintf(w, "to list all that was replaced, run%s `%s`\n", where, command)
	} else if unnamed {
		fmt.Fprintln(w, "to list what was replaced, run `gatesync conflicts` on the target with the target's --data-dir")
	}
}

// pushSummary describes the result for one tree.
func pushSummary(s target.Summary, took time.Duration) string {
	parts := []string{fmt.Sprintf("%s added, %s changed, %s deleted, %s unchanged",
		text.Count(s.Added), text.Count(s.Changed), text.Count(s.Deleted), text.Count(s.Unchanged))}
	if n := s.Held(); n > 0 {
		parts = append(parts, text.Plural(n, "path")+" held")
	}
	if n := s.Failed(); n > 0 {
		parts = append(parts, text.Plural(n, "path")+" failed")
	}
	wire := s.Sent + s.Received
	sent := fmt.Sprintf("transferred %s for %s of content in %s", text.Size(wire), text.Size(s.Content), text.Duration(took))
	if saved := s.Total - wire; s.Total > 0 && saved > 0 {
		sent += fmt.Sprintf(", %.1f %% of the tree's %s saved", 100*float64(saved)/float64(s.Total), text.Size(s.Total))
	}
	if s.Resumed > 0 {
		sent += fmt.Sprintf("; %s resumed from an earlier push", text.Size(s.Resumed))
	}
	return strings.Join(append(parts, sent), "; ")
}
