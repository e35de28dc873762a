package cli

import (
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/internal/client"
	"github.com/gatesync/gatesync/internal/text"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) logCmd() *cobra.Command {
	var tree, since string
	l := logPrinter{app: a}
	limit := uint32(20)
	cmd := &cobra.Command{
		Use:   "log [PATH…]",
		Short: "List revisions: who changed what, and when",
		Long: `List revisions, newest first, with number, time, node, tree and changed paths.
Revisions made by a command also show their message and author.

With PATH, list only the changes at or below that path.

` + pathHelp,
		Example: `  gatesync log --data-dir /var/lib/gatesync --limit 50
  gatesync log --data-dir /var/lib/gatesync --tree server --paths
  gatesync log --data-dir /var/lib/gatesync --since 2h
  gatesync log --data-dir /var/lib/gatesync -p conf/routes.xml`,
	}
	countVar(cmd.Flags(), &limit, "limit", "maximum number of revisions; unlimited by default with --since")
	cmd.Flags().StringVar(&tree, "tree", "", "only this tree")
	cmd.Flags().StringVar(&since, "since", "", `only revisions since this time: 2h, "3 days", 14:30, "2026-01-31 14:30"`)
	cmd.Flags().BoolVar(&l.paths, "paths", false, "list every changed path, not only the first")
	cmd.Flags().BoolVarP(&l.patch, "patch", "p", false, "show what changed in each file")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		req := &pb.LogRequest{Limit: limit, Tree: tree, Paths: true}
		if since != "" {
			t, err := history.ParseTime(since, time.Now())
			if err != nil {
				return usage(cmd, fmt.Errorf("--since: %w", err))
			}
			req.SinceNs = t.UnixNano()
			if !cmd.Flags().Changed("limit") {
				req.Limit = math.MaxInt32
			}
		}
		return a.readNode(cmd.Context(), node.ClusterPreferred, func(ctx context.Context, c pb.LocalClient) error {
			if len(args) > 0 || since != "" {
				at, err := a.client(c).Find(ctx, tree, args, history.Point{})
				if err != nil {
					return err
				}
				req.Tree = at.Tree
				for _, p := range at.Paths {
					req.Under = append(req.Under, []byte(p))
				}
				if len(args) == 0 {
					req.Tree = tree
				}
			}
			return l.list(ctx, a.client(c), req)
		})
	}
	return a.jsonFlag(cmd)
}

// logPrinter prints revisions, one after the other.
type logPrinter struct {
	app          *app
	paths, patch bool
}

func (l logPrinter) list(ctx context.Context, c client.Client, req *pb.LogRequest) error {
	a := l.app
	header := isTerminal(a.Stdout) && !a.json // scripts read the lines
	s, err := client.Status(ctx, c)
	if err != nil {
		return err
	}
	names := memberNames(s)
	rows, out := a.changesEncoder(), a.diffPrinter()
	separator := "["
	seen := false
	err = c.Commits(ctx, req, func(commit manifest.Commit) error {
		seen = true
		if a.json {
			row := newJSONCommit(commit, names)
			rows.write(separator + "\n  ")
			separator = ","
			if !l.patch {
				rows.write(rows.encode(row, "  ", ""))
				return nil
			}
			row.Changes = []jsonChange{}
			return rows.object(ctx, c, row, "  ", commit.Changes)
		}
		if header {
			fmt.Fprintf(a.Stdout, "%-8s %-19s  %-12s %-10s %s\n", "REVISION", "TIME", "NODE", "TREE", "CHANGES (+ added, ~ changed, - deleted)")
			header = false
		}
		a.showCommit(commit, names, l.paths)
		if !l.patch {
			return nil
		}
		err := c.Compare(ctx, commit.Changes, out.show)
		fmt.Fprintln(a.Stdout)
		return err
	})
	switch {
	case err != nil:
		return err
	case a.json && !seen:
		return a.printJSON([]jsonCommit{})
	case a.json:
		rows.write("\n]")
		return rows.end()
	case !seen && (len(req.GetUnder()) > 0 || req.GetSinceNs() != 0):
		fmt.Fprintln(a.Stderr, "no revision in the history matches")
	}
	return nil
}

func (a *app) showCommit(c manifest.Commit, names map[string]string, paths bool) {
	author := nameOr(names, c.ID.Node)
	fmt.Fprintf(a.Stdout, "%-8s %s  %-12s %-10s %s",
		text.Count(uint64(c.Revision)), stamp(c.Time), author, c.Tree, summarize(c.Changes, paths))
	if c.Message != "" {
		fmt.Fprintf(a.Stdout, "  %q", c.Message)
	}
	if who := c.Origin.Person(); who != "" {
		fmt.Fprintf(a.Stdout, "  by %s", text.Path(who))
	}
	if c.Unchecked {
		fmt.Fprint(a.Stdout, "  with --no-check")
	}
	fmt.Fprintln(a.Stdout)
	if paths {
		for _, ch := range c.Changes {
			fmt.Fprintf(a.Stdout, "         %s %s\n", sign(ch), text.Path(string(ch.Path)))
		}
	}
}

// summarize describes the changes of a revision in a few words. It leaves out the
// first path when all paths follow.
func summarize(changes []manifest.Committed, pathsFollow bool) string {
	if len(changes) == 1 && !pathsFollow {
		return sign(changes[0]) + " " + text.Path(string(changes[0].Path))
	}
	n := map[string]int{}
	for _, c := range changes {
		n[sign(c)]++
	}
	var counts []string
	for _, kind := range []struct{ sign, verb string }{{"+", "added"}, {"~", "changed"}, {"-", "deleted"}} {
		if n[kind.sign] > 0 {
			counts = append(counts, text.Count(n[kind.sign])+" "+kind.verb)
		}
	}
	summary := text.Plural(len(changes), "path")
	if len(changes) == 0 {
		return summary
	}
	summary += " (" + strings.Join(counts, ", ") + ")"
	if !pathsFollow {
		summary += ", including " + text.Path(string(changes[0].Path))
	}
	return summary
}

// sign returns + for an addition, ~ for a change and - for a deletion.
func sign(c manifest.Committed) string {
	switch {
	case c.New.Absent():
		return "-"
	case c.Old.Entry.Absent():
		return "+"
	}
	return "~"
}

func nameOr(names map[string]string, id string) string {
	if n := names[id]; n != "" {
		return n
	}
	return id
}

// jsonCommit is the JSON of a revision.
type jsonCommit struct {
	Revision uint64       `json:"revision"`
	Time     time.Time    `json:"time"`
	Node     string       `json:"node"`
	Name     string       `json:"name"`
	Tree     string       `json:"tree"`
	Origin   string       `json:"origin"`
	Message  string       `json:"message,omitempty"`
	Author   string       `json:"author,omitempty"` // the person, if the change came by a command
	NoCheck  bool         `json:"no_check,omitempty"`
	Changes  []jsonChange `json:"changes"`
}

type jsonChange struct {
	jsonPath
	What   string `json:"what"` // add, change, delete
	Kind   string `json:"kind"`
	Size   int64  `json:"size"`
	Mode   string `json:"mode"`
	Digest string `json:"digest,omitempty"`
	Target string `json:"target,omitempty"`
	// Only where the command compares files. changesEncoder adds "diff" for texts.
	Old     *jsonEntry   `json:"old,omitempty"`
	Skipped string       `json:"not_compared,omitempty"` // why
	Members []jsonMember `json:"members,omitempty"`      // of archives
	Lost    bool         `json:"content_lost,omitempty"` // the content is not kept any more
}

func newJSONCommit(c manifest.Commit, names map[string]string) jsonCommit {
	j := jsonCommit{
		Revision: uint64(c.Revision), Time: time.Unix(0, c.Time).UTC(), Node: c.ID.Node, Name: nameOr(names, c.ID.Node),
		Tree: c.Tree, Origin: c.Origin.Kind.String(), Message: c.Message,
		Author: c.Origin.Person(), NoCheck: c.Unchecked, Changes: []jsonChange{},
	}
	for _, ch := range c.Changes {
		j.Changes = append(j.Changes, newJSONChange(ch))
	}
	return j
}

func newJSONChange(ch manifest.Committed) jsonChange {
	e := ch.New
	if e.Absent() {
		e = ch.Old.Entry
	}
	j := newJSONEntry(e)
	return jsonChange{
		jsonPath: newJSONPath([]byte(ch.Path)), What: map[string]string{"+": "add", "~": "change", "-": "delete"}[sign(ch)],
		Kind: j.Kind, Size: j.Size, Mode: j.Mode, Digest: j.Digest, Target: j.Target,
	}
}
