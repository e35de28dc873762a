package worktree

import (
	"context"
	"encoding/binary"

	"github.com/gatesync/gatesync/internal/store/sealed"
	"github.com/gatesync/gatesync/manifest"
)

// Begin saves the revision with which a joiner's disk was first compared. It does
// so before the joiner proposes anything and before anything is put into its
// tree. Later revisions are news to that disk, also after a restart. Otherwise a
// joiner that has crashed would take files that it has proposed or received
// itself, and that were deleted elsewhere since, for files from before it joined.
// Begin returns false if ctx has ended.
func (t *Tree) Begin(ctx context.Context, marker string, from *manifest.Revision) bool {
	if from == nil {
		return ctx.Err() == nil
	}
	if done := t.begun.Load(); done != nil && *done == marker {
		return true
	}
	if t.persister.addAndWait(ctx, Job{Marker: marker, firstCompared: from}) != nil {
		return false
	}
	t.begun.Store(&marker)
	return true
}

// beginMeta adds to values from which revision on a joiner's disk is known. If
// that was saved before, or meta has a newer value from Follow, it adds nothing.
func beginMeta(meta *sealed.Bucket, values map[string][]byte, from manifest.Revision) error {
	begun, err := meta.Get([]byte(metaBegun))
	if err != nil || begun != nil {
		return err
	}
	joiner, err := meta.Get([]byte(metaJoiner))
	if err != nil || joiner == nil {
		return err
	}
	values[metaBegun] = []byte{1}
	followed, err := meta.Get([]byte(metaFollowed))
	if _, said := values[metaFollowed]; !said && from > revisionOf(followed) {
		values[metaFollowed] = binary.BigEndian.AppendUint64(nil, uint64(from))
	}
	return err
}
