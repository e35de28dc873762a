package worktree

import (
	"encoding/binary"
	"encoding/json"

	"github.com/gatesync/gatesync/internal/store/sealed"
)

// The records follow a change of the tree or of the log some milliseconds later. Two journals cover that time:
// one for proposals (sentjournal.go), and one for steps (stepjournal.go). Each entry is written before its action.
//
// A journal is never flushed, so it delays no change. It outlasts the daemon, and is void after a boot. A flush would not help,
// because a power cut may also undo the change of the tree, which then looks like a user's undo.
// A journal that cannot be written or read only leaves the next start with the records.

// journalHeader says which records a journal continues.
type journalHeader struct {
	origin  string // the boot of the machine, and the directory of the tree
	version uint64 // of the records
}

// journalHeader returns the header for a journal that is written now. It reports false if the tree keeps no journals.
func (t *Tree) journalHeader() (journalHeader, bool) {
	if t.cfg.isTarget || t.cfg.BootID == "" {
		return journalHeader{}, false
	}

	version, err := view(t.records, func(tx *sealed.Tx) (int, error) { return tx.Version(), nil })
	return journalHeader{origin: t.cfg.BootID + " " + t.root.describe(), version: uint64(version)}, err == nil
}

// isContinuedBy reports whether a journal with a header belongs to the present records.
// Records from a backup have an earlier version than a journal that the restore has left in place.
func (t *Tree) isContinuedBy(h journalHeader) bool {
	now, keepsJournals := t.journalHeader()
	return keepsJournals && h.origin == now.origin && h.version <= now.version
}

// describe returns a text that changes when the tree gets another directory or another marker.
func (k *rootKeeper) describe() string {
	k.mu.Lock()
	defer k.mu.Unlock()

	identity, _ := json.Marshal(k.place.RootIdentity) // as in the records; it has only strings and numbers
	return k.markerName + " " + string(identity)
}

func (e *encoder) header(h journalHeader) {
	e.str(h.origin)
	e.uint(h.version)
}

func (d *decoder) header() journalHeader { return journalHeader{origin: d.str(), version: d.uint()} }

// framed returns the encoded value with its length in front.
func (e *encoder) framed() []byte { return append(binary.AppendUvarint(nil, uint64(len(e.b))), e.b...) }

// splitFrames returns the whole frames with which a journal begins.
func splitFrames(journal []byte) (frames []*decoder) {
	rest := &decoder{b: journal}
	for len(rest.b) > 0 {
		frame := rest.bytes(rest.uint())
		if rest.err == nil {
			frames = append(frames, newDecoder(frame))
		}
	}
	return frames
}
