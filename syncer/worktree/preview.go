package worktree

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/store/sealed"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// PreviewTarget is OpenTarget for a dry run. It writes nothing, and neither does the result, of which
// Keep, Apply, Agree, Settle, Conflicts and WritePushed must not be used. cfg.OpenRoot is nil for a root
// that the push would create.
func PreviewTarget(cfg Config, fresh bool) (*Target, error) {
	cfg.Generation, cfg.Since = 1, 1
	cfg.SetDefaults()
	known, err := peekRecords(cfg.Records)
	if err != nil {
		return nil, err
	}
	recordsPath, err := filepath.Abs(cfg.Records)
	if err != nil {
		return nil, err
	}
	t := &Tree{cfg: cfg, hooks: NoHooks(), logger: cfg.Logger, rests: newQuietTracker()}
	t.root = newRootKeeper(func() (vfs.FS, error) {
		root, err := t.openRoot()
		if err != nil {
			return nil, err
		}
		return &previewRoot{FS: root}, nil
	}, Marker{Format: markerFormat, Cluster: cfg.ClusterID, Tree: cfg.TreeID, Generation: cfg.Generation}, t.logger)
	target := &Target{tree: t, ancestors: loop.NewAncestorMap(), busyTimeout: busyTimeout, stopRecords: func() {}}
	if target.missing = cfg.OpenRoot == nil; target.missing {
		return target, nil
	}
	t.unpacked = newUnpackedDirs(t.root, t.cfg.Now)
	t.cfg.Ignore = cfg.Ignore.Unpacked(t.unpacked.has)
	t.root.labels = labelPolicy{allowed: cfg.Unmarked, records: recordsPath}
	t.root.markerName, t.root.place = known.marker, known.place
	t.root.hadFiles = func() bool { return known.state.Ancestors.Len() > 0 }
	found, err := t.root.find(context.Background(), !known.rooted, fresh, nil)
	if errors.Is(err, ErrNoMarker) {
		err = errTargetBare
	}
	if err != nil {
		return nil, err
	}
	if !found.Fresh {
		if _, err := t.forgetUnignored(known); err != nil {
			return nil, errors.Join(err, target.Close())
		}
		target.ancestors = known.state.Ancestors
	}
	return target, nil
}

// peekRecords reads a record file without changing it. A missing or damaged one knows no entries.
func peekRecords(file string) (recordState, error) {
	db, err := sealed.OpenReadOnly(file, bucketAncestor, bucketNotes, bucketConflicts, bucketPlan, bucketMeta)
	if damaged := errors.Is(err, sealed.ErrDamaged); damaged || errors.Is(err, fs.ErrNotExist) {
		return recordState{state: loop.State{Ancestors: loop.NewAncestorMap()}, rooted: damaged}, nil
	}
	if err != nil {
		return recordState{}, err
	}
	known, err := (&records{file: file, db: db}).load("")
	return known, errors.Join(err, db.Close())
}

// previewRoot is a root that keeps a new marker in memory. It is for one goroutine.
type previewRoot struct {
	vfs.FS
	marker []byte
	label  *vfs.Label
}

func (r *previewRoot) WriteMarker(content []byte) error { r.marker = content; return nil }
func (r *previewRoot) WriteLabel(l vfs.Label) error     { r.label = &l; return nil }

func (r *previewRoot) ReadMarker() ([]byte, error) {
	if r.marker != nil {
		return r.marker, nil
	}
	return r.FS.ReadMarker()
}

func (r *previewRoot) ReadLabel() (vfs.Label, error) {
	if r.label != nil {
		return *r.label, nil
	}
	return r.FS.ReadLabel()
}

func (r *previewRoot) MarkerIdentity() (vfs.DirIdentity, error) {
	id, err := r.Identity()
	return id.MarkerDir, err
}

// HasIgnored reports whether a directory has an ignored entry, so that no push can delete it.
func (t *Target) HasIgnored(dir manifest.Path) bool {
	var entries []vfs.Entry
	// The survey has reported a directory that cannot be listed.
	_ = t.tree.root.use(func(root vfs.FS) (err error) { entries, err = root.ReadDir(dir); return err })
	return slices.ContainsFunc(entries, func(e vfs.Entry) bool { return t.tree.Ignores(dir.Join(e.Name), e.Stat.Kind == manifest.Dir) })
}
