package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/checkout"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/pieces"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/offline"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/treelink"
)

func (a *app) materializeCmd() *cobra.Command {
	var to string
	req := &pb.MaterializeRequest{}
	cmd := &cobra.Command{
		Use:   "materialize",
		Short: "Export a tree, as of any revision, to an empty directory or to git",
		Long: `Write the files of a tree to a directory: the newest revision, or an older one that is
still in the history. If a gateway has lost its disk or shared mount, you can point
it at that directory.

The content comes from this node's data directory. The tree directory is not
accessed, so the command works even if that directory hangs or is gone. The daemon
does not have to be running. The destination must be empty or not exist. Files are
verified and flushed before they are moved into place. Changes to them are not
replicated.

A directory that has .git is updated instead, and .git is left alone. That needs the
daemon, because only versions from the tree's history are replaced or removed. Other
files stay. If one is in the way, nothing is written.

Without a quorum or a daemon, the command uses the newest revision on this node,
and reports the last revision that is known to be committed.

The daemon fetches missing content from other members. If some content is not
available, the command lists the files and writes nothing (exit code 1). With
--partial it writes the other files (exit code 3).`,
		Example: `  gatesync materialize --tree server --to /srv/server-local
  gatesync materialize --tree server --revision 1200 --to /tmp/before`,
	}
	cmd.Flags().StringVar(&req.Tree, "tree", "", treeUsage)
	pathVar(cmd.Flags(), &to, "to", "an empty directory, a new one, or a working tree of git (required)")
	countVar(cmd.Flags(), &req.Revision, "revision", "as of this revision (default: the newest)")
	cmd.Flags().BoolVar(&req.Partial, "partial", false, "write the other files when content cannot be fetched")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if to == "" {
			return usage(cmd, errors.New("--to is missing: an empty directory, or one that does not exist"))
		}
		cfg, err := a.configInForce(cmd.Context())
		if err != nil {
			return err
		}
		if req.Tree == "" && len(cfg.Trees) == 0 {
			return usage(cmd, errors.New("this node has no tree of its own: choose one of the cluster with --tree"))
		}
		if req.Tree == "" {
			tree, err := treeInSettings(cfg, a.treeOfRevision(cmd.Context(), cfg, manifest.Revision(req.GetRevision())))
			if err != nil {
				return usage(cmd, err)
			}
			req.Tree = tree.Name
		}
		if err := checkDestination(cfg, to); err != nil {
			return err
		}
		return a.materialize(cmd.Context(), cfg, req, to)
	}
	return a.jsonFlag(cmd)
}

// treeOfRevision returns the tree that a revision has changed, if the daemon runs and this node has that tree. Otherwise it returns "".
func (a *app) treeOfRevision(ctx context.Context, cfg config.Config, revision manifest.Revision) string {
	if revision == 0 || len(cfg.Trees) < 2 {
		return ""
	}

	var commit manifest.Commit
	err := a.withLocal(ctx, func(c pb.LocalClient) (err error) {
		commit, err = a.client(c).OneCommit(ctx, "", revision)
		return err
	})
	if err != nil || !slices.Contains(treeDirs(cfg).Names(), commit.Tree) {
		return ""
	}
	return commit.Tree
}

// checkDestination refuses a path in a tree or in the data directory. It compares only
// names, because it must not touch the directory of a tree, which may hang.
func checkDestination(cfg config.Config, to string) error {
	to, err := filepath.Abs(to)
	if err != nil {
		return err
	}
	within := func(dir string) bool {
		dir, err := filepath.Abs(dir)
		return err == nil && strings.HasPrefix(to+"/", dir+"/")
	}
	for _, t := range cfg.Trees {
		if within(t.Path) {
			return fmt.Errorf("%s is in the directory of tree %s: name another one; `gatesync restore` fills a tree's own directory", to, t.Name)
		}
	}
	if within(cfg.DataDir) {
		return fmt.Errorf("%s is in the data directory: name another one", to)
	}
	return nil
}

func (a *app) materialize(ctx context.Context, cfg config.Config, req *pb.MaterializeRequest, to string) error {
	open, isInGit := checkout.Open, checkout.IsWorkingTree(to)
	if isInGit && req.GetPartial() {
		return errors.New("git would record the missing files as deleted: leave out --partial, or name an empty directory")
	}
	if isInGit {
		open = checkout.OpenWorkingTree
	}

	dir, err := open(to)
	if err != nil {
		return err
	}
	dir.LocalTarget = treelink.Connected(cfg.Trees, req.GetTree()).Local
	m := &materialization{app: a, dir: dir, tree: req.GetTree(), bar: a.newProgress("materialize")}
	err = a.withLocal(ctx, func(c pb.LocalClient) error {
		stream, err := c.Materialize(ctx, req)
		return pieces.Each(stream, err, m.take)
	})
	if notRunning(err) { // the data directory has the same
		err = a.keepDataOwner(func() error { return offline.Materialize(ctx, cfg, req, m.take) })
	}
	m.bar.end()
	original := m.head.GetRootAccess()
	if i := slices.IndexFunc(cfg.Trees, func(t config.Tree) bool { return t.Name == req.GetTree() }); i >= 0 {
		original = cmp.Or(checkout.RootAccess(cfg.Trees[i].Path), original)
	}
	if err == nil {
		err = dir.NoWiderThan(original)
	}

	err = m.whole(err)
	m.written = err == nil && (len(m.missing) == 0 || req.GetPartial())
	switch {
	case !m.written:
		err = errors.Join(err, dir.Abort())
	case isInGit:
		err = a.updateWorkingTree(ctx, dir, req.GetTree())
	default:
		err = dir.Commit()
	}
	if err != nil {
		return err
	}
	return m.finish()
}

// updateWorkingTree moves the staged entries into a working tree of git, and names the other files that stay there.
func (a *app) updateWorkingTree(ctx context.Context, dir *checkout.Dir, tree string) error {
	kept, err := dir.Update(func(outdated checkout.Versions) (strangers checkout.Versions, err error) {
		if len(outdated) == 0 {
			return nil, nil
		}
		err = a.withLocal(ctx, func(c pb.LocalClient) (err error) {
			strangers, err = a.client(c).Strangers(ctx, tree, outdated)
			return err
		})
		return strangers, err
	})

	for _, p := range first(kept) {
		fmt.Fprintf(a.textOut(), "kept, because it is not from the tree: %s\n", text.Path(string(p)))
	}
	more(a.textOut(), len(kept))
	return err
}

// materialization writes the entries of one revision into a directory.
type materialization struct {
	app     *app
	dir     *checkout.Dir
	tree    string
	bar     *progress
	written bool

	head    *pb.MaterializeHead
	missing []jsonMissing
	files   uint64
	dirs    uint64
	links   uint64
	bytes   uint64
	// The file whose content is being received.
	path  manifest.Path
	entry manifest.Entry
	pipe  *io.PipeWriter
	put   chan error
}

type jsonMissing struct {
	jsonPath
	Digest string `json:"digest"`
	Size   int64  `json:"size"`
}

// errDamaged ends a file whose content is damaged.
var errDamaged = errors.New("damaged")

func (m *materialization) take(ev *pb.MaterializeEvent) error {
	switch of := ev.GetOf().(type) {
	case *pb.MaterializeEvent_Head:
		m.head = of.Head
	case *pb.MaterializeEvent_Missing:
		e := of.Missing.GetEntry()
		digest, err := manifest.DigestFromBytes(e.GetDigest())
		if err != nil {
			return err
		}
		m.missing = append(m.missing, jsonMissing{newJSONPath(of.Missing.GetPath()), digest.String(), e.GetSize()})
	case *pb.MaterializeEvent_Entry:
		return m.begin(of.Entry)
	case *pb.MaterializeEvent_Data:
		if m.pipe == nil {
			return errors.New("content was received without a file")
		}
		if _, err := m.pipe.Write(of.Data); err != nil {
			return m.end(err)
		}
	case *pb.MaterializeEvent_Whole:
		if of.Whole {
			return m.end(nil)
		}
		if err := m.end(errDamaged); !errors.Is(err, errDamaged) {
			return err
		}
	}
	return nil
}

// begin stages an entry. A goroutine stages a file while its content is received, and end
// waits for it.
func (m *materialization) begin(t *pb.TreeNode) error {
	if m.pipe != nil {
		return errors.New("an entry was received before the end of the file before it")
	}
	n, err := proto.ToNode(t.GetNode())
	if err != nil {
		return err
	}
	m.path, m.entry = manifest.Path(t.GetPath()), n.Entry
	if !n.Entry.HasContent() {
		if err := m.dir.Put(m.path, n.Entry, nil); err != nil {
			return err
		}
		m.countEntry()
		return nil
	}
	r, w := io.Pipe()
	m.pipe, m.put = w, make(chan error, 1)
	go func() {
		err := m.dir.Put(m.path, m.entry, r)
		_ = r.CloseWithError(err) // always nil
		m.put <- err
	}()
	return nil
}

// end completes the content of the latest file and waits until it is staged.
func (m *materialization) end(err error) error {
	if m.pipe == nil {
		return errors.New("the end of a file was received before its beginning")
	}
	_ = m.pipe.CloseWithError(err) // always nil; nil is EOF
	m.pipe = nil
	if err = <-m.put; err == nil {
		m.countEntry()
	}
	return err
}

func (m *materialization) countEntry() {
	switch {
	case m.entry.IsDir():
		m.dirs++
	case m.entry.HasContent():
		m.files++
		m.bytes += uint64(m.entry.Size)
	default:
		m.links++
	}
	done := m.files + m.dirs + m.links
	m.bar.show(&pb.Progress{Tree: m.tree, Done: done, Total: m.head.GetEntries(), BytesDone: m.bytes, BytesTotal: m.head.GetBytes()})
}

// whole returns an error unless everything that was announced has been received. err is the
// error of the stream. It also ends a file that is incomplete.
func (m *materialization) whole(err error) error {
	if m.pipe != nil {
		incomplete := m.end(io.ErrUnexpectedEOF)
		err = cmp.Or(err, incomplete) // the error of the stream is the cause of the other one
	}
	if err != nil {
		return err
	}
	if seen := m.files + m.dirs + m.links; len(m.missing) == 0 && seen != m.head.GetEntries() {
		return fmt.Errorf("only %d of %d entries were received, because the daemon has ended: try again", seen, m.head.GetEntries())
	}
	return nil
}

// finish prints the result.
func (m *materialization) finish() error {
	a, h := m.app, m.head
	var end error
	switch {
	case !m.written:
		end = fmt.Errorf("the content of %s of tree %s cannot be fetched, so nothing was written. "+
			"Start the offline members and this node's daemon, or write the other files with --partial", text.Plural(len(m.missing), "path"), m.tree)
	case len(m.missing) > 0:
		end = silent(errDifferences)
	}
	for _, x := range first(m.missing) {
		fmt.Fprintf(a.textOut(), "missing: %s (%s, %.16s…)\n", text.Path(x.Path), text.Size(x.Size), x.Digest)
	}
	more(a.textOut(), len(m.missing))
	if m.written {
		fmt.Fprintf(a.textOut(), "tree %s as of revision %s is in %s: %s, %s, %s\n", m.tree, text.Count(h.GetRevision()), m.dir.Path(),
			text.Plural(m.files, "file"), text.Size(m.bytes), text.Plural(m.links, "symlink"))
	}
	switch {
	case h.GetRevision() <= h.GetKnown():
	case h.GetKnown() == 0:
		fmt.Fprintln(a.textOut(), "the daemon stopped before it stored its commit position, so the latest revisions may not be committed")
	default:
		fmt.Fprintf(a.textOut(), "revisions after %s are only in this node's log, and may not have been committed when its daemon stopped; "+
			"--revision %d excludes them\n", text.Count(h.GetKnown()), h.GetKnown())
	}
	if !h.GetCurrent() && h.GetRevision() == h.GetNewest() {
		fmt.Fprintf(a.textOut(), "revision %s is the newest of this node; "+
			"without a majority, it is unknown whether the cluster has a newer one\n",
			text.Count(h.GetNewest()))
	}
	return cmp.Or(a.printFacts(struct {
		Tree     string        `json:"tree"`
		To       string        `json:"to"`
		Written  bool          `json:"written"`
		Revision uint64        `json:"revision"`
		Newest   uint64        `json:"newest"`          // newest revision of this node
		Known    uint64        `json:"known_committed"` // later revisions may not be committed
		Current  bool          `json:"current"`         // the cluster has no newer revision
		Files    uint64        `json:"files"`
		Dirs     uint64        `json:"dirs"`
		Symlinks uint64        `json:"symlinks"`
		Bytes    uint64        `json:"bytes"`
		Missing  []jsonMissing `json:"missing"`
	}{m.tree, m.dir.Path(), m.written, h.GetRevision(), h.GetNewest(), h.GetKnown(), h.GetCurrent(),
		m.files, m.dirs, m.links, m.bytes, list(m.missing)}), end)
}
