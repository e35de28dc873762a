package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/local"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/web/overview"
)

// committing has what commands share that commit a changeset: who makes it and why, and
// whom they wait for.
type committing struct {
	message, author string
	until           string // none, live or all
	timeout         time.Duration
	dryRun          bool
}

func (o *committing) flags(cmd *cobra.Command) {
	o.timeout = 30 * time.Second
	fl := cmd.Flags()
	fl.BoolVar(&o.dryRun, "dry-run", false, "only list what would change")
	fl.StringVarP(&o.message, "message", "m", "", "why; the log shows it")
	fl.StringVar(&o.author, "author", "", "who (default: the login name)")
	fl.StringVar(&o.until, "wait", "live", "until which nodes have it: live, all (also those that are away), none")
	durationVar(fl, &o.timeout, "timeout", "how long to try, and then how long to wait")
}

func (o *committing) check(cmd *cobra.Command) error {
	switch {
	case o.until != "none" && o.until != "live" && o.until != "all":
		return usage(cmd, fmt.Errorf("--wait %q: give it live, all or none", o.until))
	case o.timeout <= 0:
		return usage(cmd, fmt.Errorf("--timeout %s: it must be more than zero", o.timeout))
	}
	return nil
}

// person returns who runs the command. With sudo that is the one who typed it.
func (a *app) person() string {
	for _, kv := range a.Environ {
		if name, ok := strings.CutPrefix(kv, "SUDO_USER="); ok && name != "" {
			return name
		}
	}
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return ""
}

// edit is a changeset that a command commits, all or nothing.
type edit struct {
	app    *app
	daemon past
	how    committing
	tree   string
	// plan returns the changes to the newest state of the tree. It is called again if that
	// changes meanwhile.
	plan func(context.Context) ([]manifest.Committed, error)
	// content opens what the cluster does not have yet; nil if it has everything.
	content func(manifest.Committed) io.Reader
	// The words for people: "rolled back to revision 7", "differs from revision 7".
	did, differs string
	reverts      *jsonRevert       // of a revert
	to           manifest.Revision // of a rollback
	rollout      rolloutFlag
	ifChanged    bool // if nothing differs, do not wait for the nodes
}

// raced is how often an edit is planned again because files changed meanwhile.
const raced = 5

func (e edit) run(ctx context.Context) error {
	// What is edited on this node and not committed yet would come afterwards.
	switch err := e.daemon.settle(ctx, min(settleWithin, e.how.timeout)); {
	case errors.Is(err, cluster.ErrNoQuorum):
		return err
	case err != nil:
		fmt.Fprintf(e.app.Stderr, "edits on this node that are not committed yet may come after this: %v\n", err)
	}
	for try := 1; ; try++ {
		changes, err := e.plan(ctx)
		if err != nil {
			return err
		}
		if e.how.dryRun {
			return e.preview(changes)
		}
		if len(changes) == 0 {
			return e.unchanged(ctx)
		}
		res, err := e.commit(ctx, changes)
		switch {
		case err != nil:
			return err
		case res.Revision == 0 && len(res.Refused) == 0: // others have just done the same
			return e.unchanged(ctx)
		case len(res.Refused) == 0:
			e.rollout.steps = res.StepByStep
			return e.done(ctx, res.Revision, changes)
		case try == raced || !raceLost(res):
			return refusedError(res)
		}
	}
}

func (e edit) commit(ctx context.Context, changes []manifest.Committed) (manifest.Result, error) {
	p := local.Proposal{
		Tree: e.tree, Atomic: true, Message: cmp.Or(e.how.message, e.did), Author: cmp.Or(e.how.author, e.app.person()), Timeout: e.how.timeout,
		Rollout: e.rollout.rules, AtOnce: e.rollout.atOnce,
	}
	for _, ch := range changes {
		c := local.Change{Change: manifest.Change{Path: ch.Path, Expect: ch.Old.Revision, New: ch.New}}
		c.New.MTime = 0 // a new one, because gateways load files whose time differs
		if e.content != nil && ch.New.HasContent() && !ch.New.SameContent(ch.Old.Entry) {
			c.New.Digest, c.Content = manifest.Digest{}, e.content(ch) // the size lets the daemon refuse it unread
		}
		p.Changes = append(p.Changes, c)
	}
	res, err := local.Propose(ctx, e.daemon, p)
	if err != nil && !errors.Is(err, cluster.ErrNotCommitted) {
		err = fmt.Errorf("it is not known whether this was committed; `gatesync log --limit 1` tells: %w", err)
	}
	return res, err
}

// jsonEdit is what `publish`, `rollback` and `revert` print with --json.
type jsonEdit struct {
	Tree     string       `json:"tree"`
	To       uint64       `json:"to,omitempty"` // of a rollback
	Reverts  *jsonRevert  `json:"reverts,omitempty"`
	Revision uint64       `json:"revision"` // 0 if nothing was committed
	Changes  []jsonChange `json:"changes"`
	Nodes    []nodeState  `json:"nodes"`
	Why      []string     `json:"why"`  // nodes are late
	Held     []string     `json:"held"` // by guards
}

func (e edit) print(rev manifest.Revision, changes []manifest.Committed, at spread) error {
	j := jsonEdit{
		Tree: e.tree, To: uint64(e.to), Reverts: e.reverts, Revision: uint64(rev), Changes: []jsonChange{},
		Nodes: list(at.nodes), Why: list(at.why), Held: list(at.held),
	}
	for _, ch := range changes {
		j.Changes = append(j.Changes, newJSONChange(ch))
	}
	return e.app.printJSON(j)
}

// preview lists changes that are not committed.
func (e edit) preview(changes []manifest.Committed) error {
	switch {
	case e.app.json:
		if err := e.print(0, changes, spread{}); err != nil {
			return err
		}
	case len(changes) == 0:
		fmt.Fprintf(e.app.Stdout, "nothing %s\n", e.differs)
	default:
		for _, ch := range changes {
			fmt.Fprintf(e.app.Stdout, "%s %s\n", sign(ch), showPath(string(ch.Path)))
		}
		fmt.Fprintf(e.app.Stderr, "this would change %s\n", summarize(changes, true))
	}
	if len(changes) > 0 {
		return silent(errDifferences)
	}
	return nil
}

// unchanged ends an edit that changes nothing. Nodes may still lack the files, because an earlier
// attempt has committed them and was interrupted, so it waits for the nodes like done.
func (e edit) unchanged(ctx context.Context) error {
	if e.ifChanged || e.how.until == "none" {
		return e.preview(nil)
	}
	now, err := askStatus(ctx, e.daemon)
	if err != nil {
		return err
	}
	if !e.app.json {
		fmt.Fprintf(e.app.Stdout, "nothing %s\n", e.differs)
	}
	if err := e.released(ctx, manifest.Revision(now.Revision), nil); err != nil {
		return err
	}
	return e.wait(ctx, 0, manifest.Revision(now.Revision), nil)
}

// pastedDataDir returns the flag with which a printed command reaches this node from any
// directory, if it needs one.
func (a *app) pastedDataDir() string {
	dir, err := filepath.Abs(a.dataDir)
	if err != nil || dir == defaultDataDir {
		return a.dataDirFlag()
	}
	return " --data-dir " + shellWord(dir)
}

// done reports a committed edit, and waits for the nodes.
func (e edit) done(ctx context.Context, rev manifest.Revision, changes []manifest.Committed) error {
	if !e.app.json {
		fmt.Fprintf(e.app.Stdout, "revision %d: %s, %s\n", rev, e.did, summarize(changes, true))
		fmt.Fprintf(e.app.Stderr, "to undo it: gatesync revert %d%s\n", rev, e.app.pastedDataDir())
	}
	if err := e.released(ctx, rev, changes); err != nil {
		return err
	}
	return e.wait(ctx, rev, rev, changes)
}

// wait waits until the nodes have a revision, and reports them. made is the revision that the edit
// has made, or 0.
func (e edit) wait(ctx context.Context, made, rev manifest.Revision, changes []manifest.Committed) error {
	at, err := e.how.follow(ctx, e.app, e.daemon, rev, e.tree)
	if err != nil {
		return err
	}
	e.explain(ctx, at, changes)
	if e.app.json {
		err = e.print(made, changes, at)
	} else {
		e.app.showSpread(at)
	}
	return errors.Join(err, e.how.reached(at, rev))
}

// raceLost reports whether a changeset was refused because files changed at the same time.
func raceLost(res manifest.Result) bool {
	return slices.ContainsFunc(res.Refused, func(r manifest.Refusal) bool { return r.Reason == manifest.Conflict })
}

// refusedError explains why an atomic changeset was refused.
func refusedError(res manifest.Result) error {
	var why []string
	for _, r := range res.Refused {
		name := showPath(string(r.Path))
		switch r.Reason {
		case manifest.Aborted: // because of the others
			continue
		case manifest.Conflict:
			why = append(why, fmt.Sprintf("%s has changed, in revision %d", name, r.Current))
		case manifest.NotEmpty:
			why = append(why, fmt.Sprintf("directory %s has other files, or files that this node ignores", name))
		default:
			why = append(why, fmt.Sprintf("%s: %s", name, r.Reason))
		}
	}
	if len(why) > refusalsShown {
		why = append(why[:refusalsShown], fmt.Sprintf("and %s", plural(len(why)-refusalsShown, "other path")))
	}
	return fmt.Errorf("nothing was committed: %s", strings.Join(why, "; "))
}

// refusalsShown is how many paths an error names.
const refusalsShown = 5

// settleWithin bounds the wait for edits on this node that are not committed yet.
const settleWithin = 10 * time.Second

// settle waits until the edits on this node are committed.
func (p past) settle(ctx context.Context, within time.Duration) error {
	s, err := askStatus(ctx, p)
	if err != nil {
		return err
	}
	if overview.AwaitsRollout(s, s.Node.Name) { // its edits wait, too
		within = min(within, time.Second)
	}
	_, err = p.Wait(ctx, &pb.WaitRequest{Only: []string{s.Node.ID}, TimeoutNs: int64(within)})
	return err
}

// replicated reads what a tree replicates, as of a revision. 0 is the newest, with
// everything that was committed before this call.
func (p past) replicated(ctx context.Context, tree string, rev manifest.Revision) (*manifest.Manifest, error) {
	return p.read(ctx, &pb.ReadTreeRequest{Tree: tree, Revision: uint64(rev), Linearizable: rev == 0, Unignored: true})
}
