package cli

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/client"
	"github.com/gatesync/gatesync/internal/text"
)

// pushReport prints the result of a push.
type pushReport struct {
	app    *app
	dryRun bool
	took   time.Duration
}

type jsonPush struct {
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

// finish prints the report and returns the error for the exit code.
func (r pushReport) finish(done []target.Summary) error {
	if r.app.json {
		if err := r.app.printJSON(newJSONPushes(done)); err != nil {
			return err
		}
	} else if err := r.trees(done); err != nil {
		return err
	}
	held, failed, differences := 0, 0, 0
	for _, s := range done {
		held += s.Held()
		failed += s.Failed()
		differences += s.Differences()
	}
	switch {
	case r.dryRun && differences > 0:
		return silent(errDifferences)
	case failed > 0:
		return silent(errNotAll)
	case held > 0:
		return silent(client.ErrHeld)
	}
	return nil
}

// errNotAll means that some paths could not be pushed. The report names them.
var errNotAll = errors.New("not everything could be pushed")

func newJSONPushes(done []target.Summary) []jsonPush {
	out := []jsonPush{}
	for _, s := range done {
		j := jsonPush{
			Tree: s.Tree, Added: s.Added, Changed: s.Changed, Deleted: s.Deleted, Unchanged: s.Unchanged,
			Files: s.Files, Content: s.Content, Resumed: s.Resumed, Total: s.Total, Sent: s.Sent, Received: s.Received, Paths: []jsonPushPath{},
		}
		for _, l := range s.Lines {
			j.Paths = append(j.Paths, jsonPushPath{newJSONPath([]byte(l.Path)), l.What, l.Why, l.Size})
		}
		out = append(out, j)
	}
	return out
}

// trees prints the report as text.
func (r pushReport) trees(done []target.Summary) error {
	if r.app.json {
		return nil
	}
	w := r.app.Stdout
	for _, s := range done {
		for _, l := range s.Lines {
			why := ""
			if l.Why != "" {
				why = " (" + l.Why + ")"
			}
			fmt.Fprintf(w, "%-7s %s: %s%s\n", l.What, s.Tree, text.Path(string(l.Path)), why)
		}
		if r.dryRun {
			fmt.Fprintf(w, "%s: %s, %s unchanged\n", s.Tree, text.Plural(s.Differences(), "difference"), text.Count(s.Unchanged))
			continue
		}
		fmt.Fprintf(w, "%s: %s\n", s.Tree, pushSummary(s, r.took))
	}
	return nil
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
