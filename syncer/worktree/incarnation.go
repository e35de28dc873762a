package worktree

import (
	"encoding/binary"
	"encoding/json"

	"github.com/gatesync/gatesync/internal/store/sealed"
)

// dropOlderIncarnation makes the records of an older incarnation of the cluster void. Its
// revisions may have the same numbers as today's, with other content.
func (t *Tree) dropOlderIncarnation(known recordState) (recordState, error) {
	generation := binary.BigEndian.AppendUint64(nil, t.cfg.Generation)
	if known.generation == 0 || known.generation >= t.cfg.Since {
		if known.generation == t.cfg.Generation {
			return known, nil
		}
		return known, t.records.setMeta(map[string][]byte{metaGeneration: generation})
	}
	t.logger.Info("the cluster has begun a new incarnation, so all files here are compared with it again", "aside", t.cfg.Aside)
	err := t.records.db.Update(func(tx *sealed.Tx) error {
		if err := forgetAll(tx, t.cfg.Aside); err != nil {
			return err
		}
		return putAll(tx.Bucket(bucketMeta), map[string][]byte{metaGeneration: generation})
	})
	if err != nil {
		return known, err
	}
	return t.records.load(t.cfg.BootID)
}

// joinerMeta returns the metadata that marks a tree as a joiner's.
func joinerMeta(aside bool) map[string][]byte {
	m := map[string][]byte{
		metaJoiner: {1}, metaAside: nil, metaFollowed: nil, metaBegun: nil, metaReached: nil, metaUpgraded: nil, metaRemoved: nil,
	}
	if aside {
		m[metaAside] = []byte{1}
	}
	return m
}

// rooted saves, in one step, which marker the records belong to and what they say
// about the disk. If they belonged to another marker, the whole disk is unknown
// from now on. The first marker that this node makes itself belongs to a new
// tree, and the configuration says what that means. If the first root already has
// another marker, the records were lost.
func (t *Tree) rooted(found *Found) error {
	place, err := json.Marshal(found.place)
	if err != nil {
		return err
	}
	meta := map[string][]byte{metaRooted: {1}, metaPlace: place}
	if found.Marker != "" {
		meta[metaMarker] = []byte(found.Marker)
	}
	aside := found.Older && t.cfg.Aside
	first := t.neverMarked.Load()
	if found.Fresh && first {
		meta[metaJoiner] = []byte{1}
		if aside {
			meta[metaAside] = []byte{1}
		}
	}
	err = t.records.db.Update(func(tx *sealed.Tx) error {
		if found.Fresh && !first {
			if err := forgetAll(tx, aside); err != nil {
				return err
			}
		}
		return putAll(tx.Bucket(bucketMeta), meta)
	})
	if err == nil {
		t.neverMarked.Store(false)
	}
	return err
}
