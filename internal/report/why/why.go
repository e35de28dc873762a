package why

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/remedy"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// These descriptions of a path say that no entry was seen. Scripts and other versions compare them.
const (
	Nothing  = "nothing" // no file or directory is at the path
	notKnown = "not known"
)

// Report holds the answers of all nodes about one path.
type Report struct {
	Tree       string `json:"tree"`
	Path       string `json:"path"`
	PathBase64 string `json:"path_base64,omitempty"` // if the path is not UTF-8
	// Committed is the cluster's entry, as the asked node knows it. Revision and Author say
	// where it came from. They are 0 and "" if the cluster has no entry.
	Committed string   `json:"committed"`
	Revision  uint64   `json:"revision,omitempty"`
	Author    string   `json:"author,omitempty"`
	Nodes     []Answer `json:"nodes"`
}

// NewReport returns a report without answers.
func NewReport(tree string, p manifest.Path, committed manifest.Node, author string) Report {
	r := Report{Tree: tree, Path: string(p), Committed: Nothing, Nodes: []Answer{}}
	if !utf8.ValidString(r.Path) {
		r.PathBase64 = base64.StdEncoding.EncodeToString([]byte(p))
	}
	if !committed.Entry.Absent() {
		r.Committed, r.Revision, r.Author = describe(committed.Entry), uint64(committed.Revision), author
	}
	return r
}

// Exists reports whether the cluster or a node has something at the path.
func (r Report) Exists() bool {
	hasEntry := func(a Answer) bool { return a.Here != "" && a.Here != Nothing && a.Here != notKnown }
	return r.Revision > 0 || slices.ContainsFunc(r.Nodes, hasEntry)
}

// Answer is the state of the path on one node.
type Answer struct {
	Node  string `json:"node"`            // name
	Error string `json:"error,omitempty"` // why the node cannot say; then nothing else is set
	Here  string `json:"here,omitempty"`  // what exists at the path
	// Same is set if that is what the cluster has, as this node knows it.
	Same    bool     `json:"same"`
	Reasons []Reason `json:"reasons"`
	// Gateway is runs, stuck, refused, pending or unconfirmed, if the gateway finds its files by itself.
	Gateway string `json:"gateway,omitempty"`
	// AwaitsRollout is set if the node lacks the committed version because a rollout has not reached it.
	AwaitsRollout bool `json:"awaits_rollout,omitempty"`
}

// Reason is one reason why a path differs from the cluster's.
type Reason struct {
	// Kind is ignored, held, conflict, rejected, refused, busy, unreadable, unfit, unsent,
	// failing, content or waiting.
	Kind  string     `json:"kind"`
	Text  string     `json:"text"`
	Since *time.Time `json:"since,omitempty"`
}

// maxText bounds each text of another node, in bytes.
const maxText = 4096

// Plain returns an answer of another node with texts that can be printed.
func (a Answer) Plain() Answer {
	a.Node, a.Error, a.Here = cluster.PlainText(a.Node, maxText), cluster.PlainText(a.Error, maxText), cluster.PlainText(a.Here, maxText)
	a.Gateway = cluster.PlainText(a.Gateway, maxText)
	reasons := []Reason{}
	for _, r := range a.Reasons[:min(len(a.Reasons), 100)] {
		reasons = append(reasons, Reason{Kind: cluster.PlainText(r.Kind, maxText), Text: cluster.PlainText(r.Text, maxText), Since: r.Since})
	}
	a.Reasons = reasons
	return a
}

// Facts is what a node knows about a path.
type Facts struct {
	Path  manifest.Path
	Loop  loop.Explanation
	Seen  loop.Observation
	Large bool // the file was not read, because that takes long

	// Rule ignores the path because it matches Matched, which is the path or a directory
	// above it.
	Rule    string
	Matched manifest.Path

	Conflicts []worktree.Conflict // at this path
	Refused   string              // why the committed version is not taken here; "" if it is
	Waits     bool                // that reason is a rollout, so nothing is wrong
	Missing   bool                // the content of the committed file is not on this node
	Holders   []string            // other nodes that answer and have it
	NoDaemon  bool                // only a command runs the node
}

// OnlyAwaitsRollout reports whether a rollout is the only reason why the node differs.
func (a Answer) OnlyAwaitsRollout() bool {
	return a.AwaitsRollout && !slices.ContainsFunc(a.Reasons, func(r Reason) bool { return r.Kind != "waiting" })
}

// Explain describes the entry at a path, and why it differs from the cluster's.
func Explain(f Facts) Answer {
	a := Answer{Here: here(f), Reasons: []Reason{}}
	committed := f.Loop.Committed.Entry
	a.Same = f.Loop.RootLost == "" && (f.Seen.Result == loop.Gone && committed.Absent() ||
		f.Seen.Result == loop.Seen && !f.Large && f.Seen.Entry.Same(committed))
	say := func(kind string, since time.Time, format string, args ...any) {
		r := Reason{Kind: kind, Text: fmt.Sprintf(format, args...)}
		if !since.IsZero() && since.UnixNano() != 0 {
			r.Since = &since
		}
		a.Reasons = append(a.Reasons, r)
	}
	if f.Rule != "" {
		at := ""
		if f.Matched != f.Path {
			at = fmt.Sprintf(", which matches %q above it", f.Matched)
		}
		say("ignored", time.Time{}, "ignored by %s%s", f.Rule, at)
	}
	held(f, say)
	if f.Refused != "" {
		a.Same = false
		kind := "refused"
		if f.Waits {
			kind = "waiting"
		}
		a.AwaitsRollout = f.Waits
		say(kind, time.Time{}, "%s", f.Refused)
	}
	for _, c := range f.Conflicts {
		what := "local content was replaced"
		if c.Why.IsConflict() {
			what = "an edit lost a conflict"
		}
		say("conflict", time.Unix(0, c.Time), "%s (%s) and became a saved copy: %s",
			what, c.Why, remedy.At(remedy.Reporter, "gatesync conflicts show "+c.ID))
	}
	if f.Rule == "" && !a.Same {
		f.Missing = f.Missing && !f.NoDaemon // the next resync fetches the content
		trouble(f, say)
	}
	if !a.Same && len(a.Reasons) == 0 {
		switch {
		case f.NoDaemon:
			say("waiting", time.Time{}, "no daemon is running, so changes wait for the next %s", remedy.At(remedy.Reporter, "gatesync resync"))
		case f.Loop.Settling:
			say("waiting", time.Time{}, "the tree has not been compared with the cluster yet since the daemon started")
		case f.Loop.Waits != "":
			say("waiting", time.Time{}, "the change here is not proposed yet: %s", f.Loop.Waits)
		case f.Loop.Working:
			say("waiting", time.Time{}, "the daemon is processing this path at this moment")
		case !f.Large:
			say("waiting", time.Time{}, "no reason is known: %s checks the path again", remedy.At(remedy.Reporter, "gatesync resync"))
		}
	}
	return a
}

type explainer func(kind string, since time.Time, format string, args ...any)

// held is about guards.
func held(f Facts, say explainer) {
	if f.Loop.RootLost != "" {
		say("held", time.Time{}, "the tree's directory cannot be used: %s", f.Loop.RootLost)
		return
	}
	if n := f.Loop.Note; n.Guard == loop.GuardUnfit && n.Entry.IsLinkOut(f.Path) && f.Loop.Committed.Entry.Absent() {
		say("unfit", time.Time{}, "it is a link out of the tree, to %q, so it stays on this node and is not replicated", n.Entry.Target)
	} else if n.IsRetiring() {
		say("retiring", time.Unix(0, n.Time), "%s", n.Reason)
	} else if n.Guard != "" {
		kind := "held"
		switch n.Guard {
		case loop.GuardRewritten, loop.GuardRejected:
			kind = "rejected"
		case loop.GuardUnfit:
			kind = "unfit"
		}
		say(kind, time.Unix(0, n.Time), "held (%s): %s; see %s", n.Guard, n.Reason, remedy.At(remedy.Reporter, "gatesync held"))
	} else if n := f.Loop.AboveNote; n.Guard != "" && !f.Loop.Working {
		say("held", time.Unix(0, n.Time), "%q above it is held (%s): %s", f.Loop.Above, n.Guard, n.Reason)
	}
}

// trouble adds the reasons for failures that gatesync retries by itself.
func trouble(f Facts, say explainer) {
	known, since := f.Loop, f.Loop.Since
	if known.Unread.Path != "" || known.Unread.Why != "" {
		say("unreadable", time.Time{}, "the directory %q cannot be read: %s", known.Unread.Path, known.Unread.Why)
	}
	switch f.Seen.Result {
	case loop.Unreadable:
		say("unreadable", since, "the path cannot be read: %s", f.Seen.Why)
	case loop.Unfit:
		if known.Note.Guard == "" {
			say("unfit", time.Time{}, "the path cannot be replicated: %s", f.Seen.Why)
		}
	case loop.Busy:
		say("busy", since, "%s", f.Seen.Why)
	default:
		if known.Why != "" && !known.Unsent {
			say("busy", since, "%s", known.Why)
		}
	}
	if known.Unsent {
		say("unsent", since, "the edit here is not committed yet: %s", known.Why)
	}
	if f.Missing {
		from := "no node that answers has it"
		if len(f.Holders) > 0 {
			from = "it comes from " + strings.Join(f.Holders, " or ")
		}
		say("content", since, "its content (%s) is not here yet: %s", config.Size(known.Committed.Entry.Size).Rounded(), from)
	}
	if known.Failing != "" && (!f.Missing || len(f.Holders) > 0) {
		say("failing", since, "the cluster's version cannot be written here: %s", known.Failing)
	}
}

// here describes what exists at the path.
func here(f Facts) string {
	switch f.Seen.Result {
	case loop.Gone:
		return Nothing
	case loop.Seen:
		if f.Large {
			return "large file, not read now"
		}
		return describe(f.Seen.Entry)
	}
	return cmp.Or(map[loop.LookResult]string{
		loop.Busy: "a file that changes", loop.Unreadable: "something that cannot be read", loop.Unfit: "something that cannot be replicated",
	}[f.Seen.Result], notKnown)
}

// describe describes an entry for people.
func describe(e manifest.Entry) string {
	switch e.Kind {
	case manifest.File:
		return fmt.Sprintf("file, %s, digest %.8s, changed %s", config.Size(e.Size).Rounded(), e.Digest, time.Unix(0, e.MTime).UTC().Format("2006-01-02 15:04:05Z"))
	case manifest.Symlink:
		return fmt.Sprintf("link to %q", e.Target)
	case manifest.Dir:
		return "directory"
	}
	return Nothing
}
