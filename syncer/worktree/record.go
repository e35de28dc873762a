package worktree

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/gatesync/gatesync/internal/store/sealed"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/lostedit"
)

// The buckets of a record file.
const (
	bucketAncestor  = "ancestor"
	bucketNotes     = "notes"
	bucketConflicts = "conflicts"
	bucketPlan      = "plan"
	bucketMeta      = "meta"
)

// The keys of bucketMeta.
const (
	metaFormat     = "format"
	metaBoot       = "boot"       // id of the boot in which the file was made or metaFollowed was written last
	metaJoiner     = "joiner"     // present: the cluster does not know what is on disk
	metaRooted     = "rooted"     // present: the root has been given its marker
	metaMarker     = "marker"     // name of the root's marker that the records belong to
	metaPlace      = "place"      // the directory that the records describe: a rootPlace, as JSON
	metaUnplanned  = "unplanned"  // present: staged files may belong to the plan of an earlier record file
	metaAside      = "aside"      // present, with joiner: files that the log does not have are saved as copies
	metaGeneration = "generation" // of the marker that the records belong to
	metaReached    = "reached"    // steps of revisions up to this one have begun
	metaBegun      = "begun"      // present, with joiner: all revisions after metaFollowed are news to the disk
	metaLost       = "lost"       // present, with joiner: the disk was known, and the records were damaged
	metaClosed     = "closed"     // present: the tree took no edits when it was last open
	metaOutside    = "outside"    // present, with closed: the node has been outside the cluster since
	metaRules      = "rules"      // the patterns of ignored paths when the tree was last open, as JSON
	metaEarlier    = "earlier"    // a JSON list of earlier values of metaRules: loop.State.EarlierRules
	metaFollowed   = "followed"   // the disk has followed every revision up to this one
	metaMounts     = "mounts"     // present: the ancestors say which files were mounted
	metaUpgraded   = "upgraded"   // metaFollowed before the first run of a version that records lost edits
)

const recordFormat = "1"

// records is the record file of one tree. It has what disk and log agreed on, and
// everything that must be known after a crash. Safe for concurrent use.
type records struct {
	file string
	db   Database
	boot string // id of the machine's boot, as given to load
	// fresh is true if this opening made the file.
	fresh bool
	// unplanned is true if staged files may belong to an earlier file's plan.
	// Only recoverStaging uses it.
	unplanned bool
}

// Database is the part of a sealed file that records uses. Tests wrap it to make writes fail.
type Database interface {
	View(fn func(*sealed.Tx) error) error
	Update(fn func(*sealed.Tx) error) error
	Close() error
}

// recordState is the content of a record file, for the loop.
type recordState struct {
	state  loop.State
	rooted bool
	marker string    // name of the marker that the records belong to, "" if unknown
	place  rootPlace // zero if unknown
	// generation of the marker that the records belong to, 0 if unknown.
	generation uint64
	rules      []byte            // see followRules, nil: not known
	earlier    []json.RawMessage // the value of metaEarlier, or nil
}

func openRecords(file string) (r *records, err error) {
	r = &records{file: file}
	r.db, r.fresh, err = sealed.Open(file, bucketAncestor, bucketNotes, bucketConflicts, bucketPlan, bucketMeta)
	if err != nil {
		return nil, err
	}
	format, formatErr := r.meta(metaFormat)
	unplanned, err := r.meta(metaUnplanned)
	r.unplanned = unplanned != nil
	switch err = errors.Join(formatErr, err); {
	case err != nil:
	case format == nil:
		r.unplanned = true
		err = r.setMeta(map[string][]byte{metaFormat: []byte(recordFormat), metaUnplanned: {1}})
	case string(format) != recordFormat:
		err = &NewerRecordsError{File: file, Format: string(format)}
	}
	if err != nil {
		return nil, errors.Join(err, r.db.Close())
	}
	return r, nil
}

// NewerRecordsError means that a newer version has written the record file.
type NewerRecordsError struct{ File, Format string }

func (e *NewerRecordsError) Error() string {
	return fmt.Sprintf("%s has format %s, and this gatesync knows %s, because a newer version ran here: install that version again (nothing was changed)", e.File, e.Format, recordFormat)
}

// load reads everything that the loop starts with.
func (r *records) load(bootID string) (out recordState, err error) {
	out.state = loop.State{Ancestors: loop.NewAncestorMap(), Notes: map[manifest.Path]loop.Note{}}
	r.boot = bootID
	authors := manifest.Authors{}
	known := false // whether the file names the boot in which the disk was last looked at
	flags := map[string]*bool{
		metaRooted: &out.rooted, metaJoiner: &out.state.Joiner, metaAside: &out.state.Aside, metaBegun: &out.state.Begun,
		metaLost: &out.state.Lost, metaClosed: &out.state.Closed, metaMounts: &out.state.MountsKnown, metaOutside: &out.state.Outside,
	}
	err = r.db.View(func(tx *sealed.Tx) error {
		err := tx.Bucket(bucketMeta).ForEach(func(k, v []byte) error {
			if flag := flags[string(k)]; flag != nil {
				*flag = true
			}
			switch string(k) {
			case metaMarker:
				out.marker = string(v)
			case metaPlace:
				return json.Unmarshal(v, &out.place)
			case metaRules:
				out.rules = bytes.Clone(v)
			case metaEarlier:
				return json.Unmarshal(v, &out.earlier)
			case metaBoot:
				known = true
				out.state.SameBoot = bootID != "" && string(v) == bootID
			case metaGeneration:
				out.generation = uint64(revisionOf(v))
			case metaFollowed:
				out.state.Followed = revisionOf(v)
			case metaReached:
				out.state.Reached = revisionOf(v)
			}
			return nil
		})
		if err != nil {
			return err
		}
		err = tx.Bucket(bucketAncestor).ForEach(func(k, v []byte) error {
			a, err := decodeAncestor(v)
			if err != nil {
				return fmt.Errorf("%s: %q: %w", r.file, k, err)
			}
			a.Author = authors.Shared(a.Author)
			out.state.Ancestors.Set(manifest.Path(k), a)
			return nil
		})
		if err != nil {
			return err
		}
		if out.state.Rewritten, err = readRewrites(tx.Bucket(bucketMeta), out.state.Ancestors); err != nil {
			return err
		}
		if out.state.Removed, err = loadRemoved(tx.Bucket(bucketMeta), out.state); err != nil {
			return err
		}
		return eachByPath(tx.Bucket(bucketNotes), "", decodeNote, func(p manifest.Path, n loop.Note) { out.state.Notes[p] = n })
	})
	if err == nil && r.fresh && !known && bootID != "" && !out.state.Lost { // a new file: no power cut has left anything to look at
		out.state.SameBoot = true
		err = r.setMeta(map[string][]byte{metaBoot: []byte(bootID)})
	}
	return out, err
}

// revisionOf reads a revision of bucketMeta, 0 where there is none.
func revisionOf(b []byte) manifest.Revision {
	if len(b) != 8 {
		return 0
	}
	return manifest.Revision(binary.BigEndian.Uint64(b))
}

// eachByPath decodes the values whose keys consist of a prefix and a path.
func eachByPath[T any](b *sealed.Bucket, prefix string, decode func([]byte) (T, error), fn func(manifest.Path, T)) error {
	return b.ForEach(func(k, v []byte) error {
		p, found := strings.CutPrefix(string(k), prefix)
		if !found {
			return nil
		}
		if p == keyOfNote("") {
			p = ""
		}
		value, err := decode(v)
		if err == nil {
			fn(manifest.Path(p), value)
		}
		return err
	})
}

// keyOfNote returns the key of a note. Keys cannot be empty, so the note of the
// whole tree has the key "/".
func keyOfNote(p manifest.Path) string {
	return cmp.Or(string(p), "/")
}

// each calls fn for the values of a bucket, in a transaction of its own.
func (r *records) each(bucket string, fn func(k, v []byte) error) error {
	return r.db.View(func(tx *sealed.Tx) error { return tx.Bucket(bucket).ForEach(fn) })
}

// meta returns a value of bucketMeta, or nil.
func (r *records) meta(key string) ([]byte, error) {
	return view(r, func(tx *sealed.Tx) ([]byte, error) {
		v, err := tx.Bucket(bucketMeta).Get([]byte(key))
		return bytes.Clone(v), err
	})
}

// view returns the result of read, which runs in a transaction of its own.
func view[T any](r *records, read func(*sealed.Tx) (T, error)) (v T, err error) {
	err = r.db.View(func(tx *sealed.Tx) (err error) { v, err = read(tx); return err })
	return v, err
}

// setMeta puts values into bucketMeta. A nil value deletes its key.
func (r *records) setMeta(values map[string][]byte) error {
	return r.db.Update(func(tx *sealed.Tx) error {
		return putAll(tx.Bucket(bucketMeta), values)
	})
}

// savePlace saves which directory the records describe.
func (r *records) savePlace(place rootPlace) error {
	b, err := json.Marshal(place)
	if err != nil {
		return err
	}
	return r.setMeta(map[string][]byte{metaPlace: b})
}

// hasAncestors reports whether disk and log have agreed on any path. It also reports true if that cannot be read.
func (r *records) hasAncestors() bool {
	has, err := view(r, func(tx *sealed.Tx) (bool, error) { return tx.Bucket(bucketAncestor).First() != nil, nil })
	return has || err != nil
}

// readRecord returns the zero value if the key is missing.
func readRecord[T Conflict | lostedit.Edit | loop.Ancestor | loop.Note](
	b *sealed.Bucket, key string, decode func([]byte) (T, error),
) (none T, _ error) {
	v, err := b.Get([]byte(key))
	if v == nil || err != nil {
		return none, err
	}
	return decode(v)
}

// recordWriter changes buckets until its first error.
type recordWriter struct{ err error }

// set deletes the key if the value is nil.
func (w *recordWriter) set(b *sealed.Bucket, key string, value []byte) {
	switch {
	case w.err != nil:
	case value == nil:
		w.err = b.Delete([]byte(key))
	default:
		w.err = b.Put([]byte(key), value)
	}
}

func putAll(b *sealed.Bucket, values map[string][]byte) error {
	var w recordWriter
	for k, v := range values {
		w.set(b, k, v)
	}
	return w.err
}

// forgetAll makes the disk unknown. It deletes all ancestors and sets a joiner's
// state.
func forgetAll(tx *sealed.Tx, aside bool) error {
	if err := clearBucket(tx.Bucket(bucketAncestor)); err != nil {
		return err
	}
	return putAll(tx.Bucket(bucketMeta), joinerMeta(aside))
}

func (r *records) close() error { return r.db.Close() }

// Job is a set of updates that are saved in one transaction. Jobs are saved in the order in which
// they were added.
type Job struct {
	// Marker is the name of the marker of the root that the job is about. If the
	// records belong to another marker by now, everything that the job says about
	// agreement is void. "" means unknown.
	Marker        string
	Updates       []loop.Update
	Notes         []loop.Remember
	Joined        bool
	Opened        bool               // the tree takes edits again, and earlier edits are held
	Followed      manifest.Revision  // 0: unchanged
	firstCompared *manifest.Revision // revision of a joiner's first comparison; nil: unchanged
	boot          string             // id of the boot that Looked is about
	Looked        bool               // everything was looked at after a power cut, so the boot is saved
	reached       manifest.Revision  // 0: unchanged

	conflicts        []Conflict
	droppedConflicts []string // ids
	plan             []planEntry
	removals         []removal
	donePlans        []string     // staged names that are finished
	uncopied         []*loop.Step // done without a saved copy
	time             int64        // of these steps

	done func(error) // called when the job is on disk; may be nil
}

func (j Job) write(tx *sealed.Tx) error {
	if j.Marker != "" {
		now, err := tx.Bucket(bucketMeta).Get([]byte(metaMarker))
		if err != nil {
			return err
		}
		if now != nil && string(now) != j.Marker { // the records belong to another root by now
			j.Updates, j.Followed, j.firstCompared, j.Looked, j.Joined = nil, 0, nil, false, false
			j.removals = nil
		}
	}
	w := recordWriter{err: j.writeLostEdits(tx)}
	ancestors, notes, meta := tx.Bucket(bucketAncestor), tx.Bucket(bucketNotes), tx.Bucket(bucketMeta)
	for _, u := range j.Updates {
		w.set(ancestors, string(u.Path), encodeOrNil(u.Ancestor, encodeAncestor))
		w.set(meta, metaRewritten+string(u.Path), encodeRewrite(u))
	}
	for _, n := range j.Notes {
		w.set(notes, keyOfNote(n.Path), encodeOrNil(n.Note, encodeNote))
	}
	conflicts, plan := tx.Bucket(bucketConflicts), tx.Bucket(bucketPlan)
	for _, c := range j.conflicts {
		w.set(conflicts, c.ID, encodeConflict(c))
	}
	for _, id := range j.droppedConflicts {
		w.set(conflicts, id, nil)
	}
	for _, name := range j.donePlans { // first, because a name may be planned again
		w.set(plan, name, nil)
	}
	for _, p := range j.plan {
		w.set(plan, p.name, encodePlanned(p))
	}
	if w.err != nil {
		return w.err
	}
	if err := j.writeRemovals(meta); err != nil {
		return err
	}
	return j.writeMeta(meta)
}

func encodeOrNil[T loop.Ancestor | loop.Note](v *T, encode func(T) []byte) []byte {
	if v == nil {
		return nil
	}
	return encode(*v)
}

func (j Job) writeMeta(meta *sealed.Bucket) error {
	values := map[string][]byte{}
	if j.Looked {
		values[metaBoot], values[metaMounts] = []byte(j.boot), []byte{1}
	}
	if j.Followed > 0 {
		upgraded, err := upgradedAt(meta)
		if err != nil {
			return err
		}
		values[metaUpgraded] = binary.BigEndian.AppendUint64(nil, uint64(upgraded))
		values[metaFollowed] = binary.BigEndian.AppendUint64(nil, uint64(j.Followed))
	}
	if j.firstCompared != nil {
		if err := beginMeta(meta, values, *j.firstCompared); err != nil {
			return err
		}
	}
	before, err := meta.Get([]byte(metaReached))
	if err != nil {
		return err
	}
	for _, u := range j.Updates {
		j.reached = max(j.reached, u.Reached)
	}
	if j.reached > revisionOf(before) { // two lanes apply steps, so a lower value may come later
		values[metaReached] = binary.BigEndian.AppendUint64(nil, uint64(j.reached))
	}
	if j.Opened {
		values[metaClosed], values[metaOutside], values[metaEarlier] = nil, nil, nil
	}
	if j.Joined {
		values[metaJoiner], values[metaBegun], values[metaAside], values[metaLost] = nil, nil, nil, nil
	}
	return putAll(meta, values)
}
