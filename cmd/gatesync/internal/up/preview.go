package up

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/offline"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/treelink"
	"github.com/gatesync/gatesync/transport"
)

// describeTimeout bounds one question to a member.
const describeTimeout = 20 * time.Second

// ErrNoListing means that no member can list the cluster's files now.
var ErrNoListing = errors.New("the cluster's files cannot be listed")

// Preview says what a join would do to the files and links of one tree.
type Preview struct {
	Tree     string          `json:"tree"`
	Path     string          `json:"path"`
	Replaced []manifest.Path `json:"replaced"`
	Added    []manifest.Path `json:"added"`
	Held     []manifest.Path `json:"held"`
	// Replicated takes the place of Held with --adopt, and in a tree that is new to the cluster.
	Replicated []manifest.Path `json:"replicated"`
}

// RulesOnDisk returns the rules of a preset for the directory root.
func RulesOnDisk(root, preset string, patterns []string) (*manifest.Ignore, error) {
	ig, err := manifest.NewIgnore(preset, patterns)
	return ig.Unpacked(func(dir manifest.Path) bool {
		return slices.ContainsFunc(manifest.UnpackedSigns(dir), func(p manifest.Path) bool {
			_, err := os.Lstat(filepath.Join(root, string(p)))
			return err == nil
		})
	}), err
}

// PreviewJoin compares this machine's trees with those of the first member that answers. It writes nothing, and the token stays valid.
func PreviewJoin(ctx context.Context, o Options) (all []Preview, err error) {
	for _, via := range o.Members {
		all, err = previewVia(ctx, o, via)
		if isTemporary(err) {
			err = fmt.Errorf("%w: %w", ErrNoListing, err)
		}
		if !errors.Is(err, ErrNoListing) {
			break
		}
	}
	return all, err
}

func (o Options) previewToken(ctx context.Context, via string) (transport.Token, error) {
	if !o.Join.Secret.IsZero() {
		return offline.RedeemSecret(ctx, via, o.Join.Secret)
	}
	typed, err := o.Token()
	if typed == "" {
		return transport.Token{}, fmt.Errorf("%w: %w", ErrNoListing, cmp.Or(err, ErrNoToken))
	}
	return transport.ParseToken(typed)
}

func previewVia(ctx context.Context, o Options, via string) (all []Preview, err error) {
	tok, err := o.previewToken(ctx, via)
	if err != nil {
		return nil, err
	}
	conn, err := transport.DialJoin(ctx, via, tok)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	member := lister{pb.NewJoinInfoClient(conn), tok}
	res, err := member.describe(ctx, "", nil)
	if err != nil {
		return nil, err
	}
	cfg, gateways := o.Config, map[string]string{}
	for _, t := range res.GetTrees() {
		gateways[t.GetName()] = t.GetGateway()
		if o.Join.FindTrees {
			if t.GetPath() == "" {
				return nil, fmt.Errorf("%w: %s does not have tree %q: name it with --tree", ErrNoListing, via, t.GetName())
			}
			cfg.Trees = append(cfg.Trees, config.Tree{Name: t.GetName(), Path: t.GetPath()})
		}
	}
	cfg.Trees = kind.JoinerTrees(cfg.Trees, o.Join.Optional, slices.Collect(maps.Keys(gateways)))
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if len(o.Join.Optional) > 0 {
		if err := o.Join.CheckFound(cfg.Trees); err != nil {
			return nil, err
		}
	}
	if o.Join.FindTrees {
		o.Join.Equip(&cfg, gateways)
	}
	for _, t := range cfg.Trees {
		var files map[manifest.Path]manifest.Entry
		_, known := gateways[t.Name]
		if known {
			if files, err = member.files(ctx, &t); err != nil {
				return nil, err
			}
		}
		p, err := compare(t, treelink.Connected(cfg.Trees, t.Name), files)
		if err != nil {
			return nil, fmt.Errorf("%w: tree %s: %w", ErrNoListing, t.Name, err)
		}
		if o.Join.Adopt || !known {
			p.Held, p.Replicated = p.Replicated, p.Held
		} else if cfg.ClusterWins {
			p.Replaced, p.Held = append(p.Replaced, p.Held...), []manifest.Path{}
		} else if t.Hooks.Check != "" && t.Hooks.Apply != "" {
			p.replaceDefaultSites(ctx)
		}
		all = append(all, p)
	}
	return all, nil
}

// replaceDefaultSites moves the package's default site from the held files to the replaced ones.
func (p *Preview) replaceDefaultSites(ctx context.Context) {
	extra := map[manifest.Path]manifest.Entry{}
	for _, path := range p.Held {
		extra[path] = manifest.Entry{Kind: manifest.File}
		if target, err := os.Readlink(filepath.Join(p.Path, string(path))); err == nil {
			extra[path] = manifest.Entry{Kind: manifest.Symlink, Target: manifest.RelativeTarget(p.Path, path, target)}
		}
	}

	sites := kinds.DefaultSites(ctx, system.Machine{Environ: os.Environ()}, p.Path, extra)
	p.Replaced = append(p.Replaced, sites...)
	p.Held = slices.DeleteFunc(p.Held, func(path manifest.Path) bool { return slices.Contains(sites, path) })
}

// lister asks a member about the cluster's trees.
type lister struct {
	client pb.JoinInfoClient
	token  transport.Token
}

func (l lister) describe(ctx context.Context, tree string, after []byte) (*pb.DescribeResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	req := &pb.DescribeRequest{TokenId: l.token.ID, Secret: l.token.Secret, ListTree: tree, ListAfter: after}
	for {
		res, err := l.client.Describe(ctx, req)
		if status.Code(err) != codes.ResourceExhausted || await.For(ctx, maxAttemptInterval) != nil { // members limit the rate
			return res, err
		}
	}
}

// files returns the cluster's files of a tree, and adds the cluster's rules to t.
func (l lister) files(ctx context.Context, t *config.Tree) (map[manifest.Path]manifest.Entry, error) {
	files := map[manifest.Path]manifest.Entry{}
	var after []byte
	for {
		res, err := l.describe(ctx, t.Name, after)
		if err != nil {
			return nil, err
		}
		listing := res.GetListing()
		for _, f := range listing.GetFiles() {
			after = f.GetPath()
			if files[manifest.Path(after)], err = proto.ToEntry(f.GetEntry()); err != nil {
				return nil, err
			}
		}
		if !listing.GetMore() || len(listing.GetFiles()) == 0 {
			t.Preset, t.Ignore = cmp.Or(t.Preset, listing.GetPreset()), slices.Concat(listing.GetIgnore(), t.Ignore)
			return files, nil
		}
	}
}

// compare sorts the files of a directory by what the cluster has. It changes files.
func compare(t config.Tree, connected treelink.Dirs, files map[manifest.Path]manifest.Entry) (Preview, error) {
	none := []manifest.Path{}
	preview := Preview{t.Name, t.Path, none, none, none, none}
	ignore, err := RulesOnDisk(t.Path, t.Preset, t.Ignore)
	if err != nil {
		return preview, err
	}
	dirs := map[manifest.Path]bool{} // of the cluster
	for p := range files {
		for dir := p.Dir(); dir != "" && !dirs[dir]; dir = dir.Dir() {
			dirs[dir] = true
		}
	}
	displaced := map[manifest.Path]bool{} // local directories that a file replaces
	root := filepath.Clean(t.Path) + "/"  // it may be a link
	err = filepath.WalkDir(root, func(file string, e fs.DirEntry, err error) error {
		p := manifest.Path(strings.TrimPrefix(file, root))
		want, listed := files[p]
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil, p == "":
			return err
		case p == manifest.MarkerDir, ignore.Match(p, e.IsDir()):
			if e.IsDir() {
				return fs.SkipDir
			}
		case e.IsDir():
			displaced[p] = listed || displaced[p.Dir()]
		case listed:
			delete(files, p)
			same, err := hasContent(file, e, want, connected)
			if !same {
				preview.Replaced = append(preview.Replaced, p)
			}
			return err
		case leadsOut(t.Path, p, e, connected):
		case dirs[p], displaced[p.Dir()]:
			preview.Replaced = append(preview.Replaced, p)
		default:
			preview.Held = append(preview.Held, p)
		}
		return nil
	})
	for _, p := range slices.Sorted(maps.Keys(files)) {
		if !ignore.Match(p, false) {
			preview.Added = append(preview.Added, p)
		}
	}
	return preview, err
}

// leadsOut reports whether a path is a link out of the connected trees. A node keeps such a link, and does not replicate it.
func leadsOut(tree string, p manifest.Path, e fs.DirEntry, connected treelink.Dirs) bool {
	if e.Type() != fs.ModeSymlink {
		return false
	}
	target, err := os.Readlink(filepath.Join(tree, string(p)))
	return err == nil && manifest.CheckLink(p, manifest.RelativeTarget(tree, p, target)) != nil &&
		connected.Replicated(filepath.Join(tree, string(p.Dir())), target) == ""
}

// hasContent reports whether a file has the content of an entry, or a link its target.
func hasContent(file string, e fs.DirEntry, want manifest.Entry, connected treelink.Dirs) (bool, error) {
	if e.Type() == fs.ModeSymlink && want.LinkTarget() != "" {
		target, err := os.Readlink(file)
		target = cmp.Or(connected.Replicated(filepath.Dir(file), target), target)
		return target == want.Target || target == filepath.Join(filepath.Dir(file), want.Target), err
	}
	if !e.Type().IsRegular() || want.Kind != manifest.File {
		return false, nil
	}
	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return false, err
	}
	defer f.Close()
	h := manifest.NewHasher()
	_, err = io.Copy(h, f)
	return h.Digest() == want.Digest, err
}
