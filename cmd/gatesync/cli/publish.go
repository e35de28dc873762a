package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/datadir"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) publishCmd() *cobra.Command {
	p := publishing{app: a}
	cmd := &cobra.Command{
		Use:   "publish FILE…",
		Short: "Put files into a tree on all nodes, all of them or none",
		Long: `Put files into a tree as one revision: all of them are committed, or none. Each FILE
gets the path in the tree that it has below --from, and a directory stands for all
that is in it. --remove deletes a path of the tree in the same revision.

Identical files are skipped, and files that differ are overwritten and keep their
mode. If nothing differs there is no new revision. With --expect nothing is committed
if one of the files has changed after that revision.

If the tree has a check, the files pass it first. The command waits until every live
node has them and its hooks have run, and lists the nodes. It does so also if nothing
differs, so that it can be repeated after an interruption. With --if-changed it then
ends at once.`,
		Example: `  gatesync publish --data-dir /var/lib/gatesync --from build .
  gatesync publish --data-dir /var/lib/gatesync --tree server --to conf routes.xml --remove conf/old.xml
  gatesync publish --data-dir /var/lib/gatesync --from build --wait all --timeout 2m --json .`,
	}
	fl := cmd.Flags()
	fl.StringVar(&p.tree, "tree", "", "the tree (needed if there are several)")
	pathVar(fl, &p.from, "from", "the directory that the files are in (default: the current one)")
	fl.StringVar(&p.to, "to", "", "the directory of the tree that they are for (default: the tree's own)")
	fl.StringArrayVar(&p.removed, "remove", nil, "delete this path of the tree, with all below it; may be repeated")
	countVar(fl, &p.expect, "expect", "refuse if one of the files has changed after this revision")
	var rollout string
	fl.StringVar(&rollout, "rollout", "", "to which nodes first, like canary=1,step=25%,health_for=30s; off: to all at once (default: as the settings say)")
	fl.BoolVar(&p.ifChanged, "if-changed", false, "if nothing differs, end at once and do not wait for the nodes")
	p.how.flags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 && len(p.removed) == 0 {
			return usage(cmd, errors.New("name the files, or . for all that are in the directory"))
		}
		if err := p.how.check(cmd); err != nil {
			return err
		}
		var err error
		if p.rollout, err = parseRollout(rollout); err != nil {
			return usage(cmd, err)
		}
		return a.withLocal(cmd.Context(), func(c pb.LocalClient) error {
			p.daemon = past{c}
			return p.run(cmd.Context(), args)
		})
	}
	return a.jsonFlag(cmd)
}

// publishing is one run of `publish`.
type publishing struct {
	app      *app
	daemon   past
	how      committing
	tree     string
	from, to string
	removed  []string
	expect   uint64
	rollout  rolloutFlag
	// ifChanged: if nothing differs, do not wait for the nodes.
	ifChanged bool

	in    located // the tree, with the paths to delete
	files []published
}

// published is a file, directory or link outside of the tree.
type published struct {
	path manifest.Path // in the tree
	name string        // on this machine
	info fs.FileInfo
}

func (p *publishing) run(ctx context.Context, args []string) (err error) {
	if args, err = p.resolveDots(ctx, args); err != nil {
		return err
	}
	if p.in, err = p.daemon.locateTree(ctx, p.tree, p.removed, history.Point{Revision: manifest.Revision(p.expect)}); err != nil {
		return err
	}
	if len(p.removed) > 0 && len(p.in.paths) == 0 {
		return fmt.Errorf("--remove %s is the whole tree %s: name the files or folders to delete", showPath(p.removed[0]), p.in.tree)
	}
	if p.files, err = p.collect(args); err != nil {
		return err
	}
	sources := make(map[manifest.Path]published, len(p.files))
	for _, f := range p.files {
		sources[f.path] = f
	}
	return edit{
		app: p.app, daemon: p.daemon, how: p.how, tree: p.in.tree, plan: p.plan,
		content: func(ch manifest.Committed) io.Reader { return &unchanging{published: sources[ch.Path]} },
		did:     "published", differs: "differs from what the tree has", rollout: p.rollout, ifChanged: p.ifChanged,
	}.run(ctx)
}

// resolveDots gives --to and the files the meaning that they have in the shell, inside a tree. A
// file of the tree that is named as ./x keeps its path, unless --from or --to says otherwise.
func (p *publishing) resolveDots(ctx context.Context, args []string) ([]string, error) {
	if p.to != "" {
		tree, to, err := p.daemon.shellPaths(ctx, p.tree, []string{p.to})
		if err != nil {
			return nil, err
		}
		p.tree, p.to = tree, to[0]
		return args, nil
	}
	if p.from != "" || len(args) == 0 || slices.ContainsFunc(args, func(arg string) bool { return !startsWithDot(arg) }) {
		return args, nil
	}
	dirs, err := p.daemon.treeDirs(ctx)
	if err != nil {
		return nil, err
	}
	tree, paths, err := dirs.resolve("", args)
	if err != nil || tree == "" || p.tree != "" && p.tree != tree { // not in a tree, or a copy into another one
		return args, err
	}
	p.tree, p.from = tree, dirs[slices.IndexFunc(dirs, func(d treeDir) bool { return d.name == tree })].path
	return paths, nil
}

// collect finds the files that the arguments name.
func (p *publishing) collect(args []string) ([]published, error) {
	ignored := func(manifest.Path, bool) bool { return false }
	if cfg, err := p.app.load(nil); err == nil { // else the daemon refuses what is ignored
		if rules, err := datadir.CompileIgnores(cfg); err == nil {
			ignored = rules[p.in.tree].Match
		}
	}
	from, err := filepath.Abs(p.from)
	if err == nil {
		from, err = filepath.EvalSymlinks(from)
	}
	if err != nil {
		return nil, err
	}
	var found []published
	left := 0
	for _, arg := range args {
		name := arg
		if !filepath.IsAbs(name) {
			name = filepath.Join(from, name)
		}
		if rel, err := filepath.Rel(from, name); err != nil || !filepath.IsLocal(rel) {
			return nil, fmt.Errorf("%s is not below %s: say with --from in which directory the files are", arg, from)
		}
		err := filepath.WalkDir(name, func(file string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			rel, err := filepath.Rel(from, file)
			if err != nil {
				return err
			}
			path := filepath.Join(p.to, rel)
			if path == "." {
				return nil
			}
			at, err := manifest.ParsePath(path)
			if err != nil {
				return err
			}
			if file != name && ignored(at, d.IsDir()) || d.Name() == manifest.MarkerDir {
				left++
				if d.IsDir() {
					return fs.SkipDir
				}
				return nil
			}
			info, err := d.Info()
			found = append(found, published{at, file, info})
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	if left > 0 {
		fmt.Fprintf(p.app.Stderr, "left out %s that the tree ignores\n", plural(left, "path"))
	}
	if len(found) == 0 && len(args) > 0 {
		return nil, fmt.Errorf("there is no file to publish in %s", from)
	}
	slices.SortFunc(found, func(a, b published) int { return manifest.Compare(a.path, b.path) })
	return slices.CompactFunc(found, func(a, b published) bool { return a.path == b.path }), nil
}

// plan returns what has to change in the tree.
func (p *publishing) plan(ctx context.Context) ([]manifest.Committed, error) {
	is, err := p.daemon.replicated(ctx, p.in.tree, 0)
	if err != nil {
		return nil, err
	}
	want := is.Clone()
	for _, path := range p.in.paths {
		var below []manifest.Path
		want.Under(path, func(q manifest.Path, _ manifest.Node) bool { below = append(below, q); return true })
		for _, q := range append(below, path) {
			want.Delete(q)
		}
	}
	for _, f := range p.files {
		if err := f.put(is, want); err != nil {
			return nil, err
		}
	}
	changes := history.Changes(is, want)
	if p.expect == 0 {
		return changes, nil
	}
	was, err := p.daemon.replicated(ctx, p.in.tree, manifest.Revision(p.expect))
	if err != nil {
		return nil, err
	}
	for _, ch := range changes {
		if then, _ := was.Get(ch.Path); then.Revision != ch.Old.Revision {
			return nil, fmt.Errorf("nothing was committed: %s has changed after revision %d (`gatesync log -p %s`)", showPath(string(ch.Path)), p.expect, shellWord(string(ch.Path)))
		}
	}
	return changes, nil
}

// put adds a file to the wanted state of the tree, with the directories above it.
func (f published) put(is, want *manifest.Manifest) error {
	for dir := f.path.Dir(); dir != ""; dir = dir.Dir() {
		switch e := want.Entry(dir); {
		case e.Absent():
			want.Set(dir, manifest.Node{Entry: manifest.Entry{Kind: manifest.Dir, Mode: 0o755}})
		case !e.IsDir():
			return fmt.Errorf("%s is a %s in the tree: to replace it, add --remove %s", showPath(string(dir)), e.Kind, shellWord(string(dir)))
		}
	}
	before := is.Entry(f.path)
	e, err := f.entry(before)
	if err != nil {
		return err
	}
	if now := want.Entry(f.path); now.IsDir() != e.IsDir() && !now.Absent() {
		return fmt.Errorf("%s is a %s in the tree: to replace it, add --remove %s", showPath(string(f.path)), now.Kind, shellWord(string(f.path)))
	}
	if before.Kind == e.Kind {
		e.Mode = before.Mode
	}
	want.Set(f.path, manifest.Node{Entry: e})
	return nil
}

// entry reads what the tree should have. The daemon computes the digest of a file whose
// size differs already.
func (f published) entry(before manifest.Entry) (manifest.Entry, error) {
	e := manifest.Entry{Mode: uint32(f.info.Mode().Perm()), Size: f.info.Size()}
	switch f.info.Mode().Type() {
	case 0:
		e.Kind = manifest.File
		if !before.HasContent() || before.Size != e.Size {
			return e, nil
		}
		h := manifest.NewHasher()
		_, err := io.Copy(h, &unchanging{published: f})
		e.Digest = h.Digest()
		return e, err
	case fs.ModeDir:
		return manifest.Entry{Kind: manifest.Dir, Mode: e.Mode}, nil
	case fs.ModeSymlink:
		target, err := os.Readlink(f.name)
		return manifest.Entry{Kind: manifest.Symlink, Mode: 0o777, Target: target, Size: int64(len(target)), Digest: manifest.DigestOf([]byte(target))}, err
	}
	return e, fmt.Errorf("%s is neither a file, a directory nor a link", f.name)
}

// unchanging reads a file, and fails if that is written at the same time.
type unchanging struct {
	published
	file *os.File
}

// Read implements io.Reader. At the end of the file it closes it.
func (r *unchanging) Read(b []byte) (int, error) {
	if r.file == nil {
		f, err := os.Open(r.name)
		if err != nil {
			return 0, err
		}
		r.file = f
	}
	n, err := r.file.Read(b)
	if err == nil {
		return n, nil
	}
	now, failed := r.file.Stat()
	if failed == nil && (now.Size() != r.info.Size() || !now.ModTime().Equal(r.info.ModTime())) {
		failed = fmt.Errorf("%s was written while it was read: try again when it is complete", r.name)
	}
	if failed = errors.Join(failed, r.file.Close()); failed != nil {
		return n, failed
	}
	return n, err
}
