package worktree

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/vfs"
	"github.com/gatesync/gatesync/wait"
)

// markerFormat is the newest marker that this program understands.
const markerFormat = 1

const (
	// RootRetry is how long to wait before looking for a lost root again.
	RootRetry = 500 * time.Millisecond
	// RootBeat is how often a root is checked. On a mount, a check is one call to the
	// file server.
	RootBeat = 5 * time.Second
	// markerWatch is for how many checks a new marker is read again. Two nodes
	// may make a marker for one directory at the same time, and then the marker
	// that was written last counts.
	maxMarkerChecks = 3
)

// ErrRootLost means that the tree's root is missing or does not belong to this
// tree. Nothing is done in it until it is back.
var ErrRootLost = errors.New("the tree's root is lost")

// Marker is the content of .gatesync/marker.json. It names the tree and the
// cluster that a directory belongs to.
type Marker struct {
	Format     int    `json:"format"`
	Cluster    string `json:"cluster"`
	Tree       string `json:"tree"`
	Generation uint64 `json:"generation"`
	// Made is a random name, given each time a marker is made. The records name
	// the marker that they belong to, and say nothing about a root with another
	// marker.
	Made string `json:"made,omitempty"`
	// Older is set when the marker replaced one of an older generation.
	Older bool `json:"older,omitempty"`
	// DirIdentity is the directory in which the marker was written. A copy of the
	// root is another directory.
	vfs.DirIdentity
}

// markerFileContent is a Marker with the content of its file.
type markerFileContent struct {
	Marker
	content []byte
}

// OpenedRoot is one opening of the root. After another opening has replaced it,
// its last user closes it.
type OpenedRoot struct {
	FS       vfs.FS
	users    int
	replaced bool
}

// rootKeeper knows the root and whether it may be used. All work on the tree
// borrows the root here. So a replaced root (a remount) can be opened again while
// earlier work still uses the old opening. No lock is held during a call into the
// file system. Safe for concurrent use.
type rootKeeper struct {
	open   func() (vfs.FS, error)
	want   Marker
	logger *slog.Logger
	onLost func(why string) // must not block or call the keeper
	since  uint64           // markers from this generation on belong to this node
	// onMake saves the name of the marker that the records belong to.
	onMake func(made string) error
	// onFound decides what the records say about the found root, and saves that
	// in one step before the root is used.
	onFound  func(*Found) error
	Kick     wait.Signal // ends a pause of the goroutine that looks for the root
	free     atomic.Int64
	accepted atomic.Pointer[markerFileContent] // the last one that was in order; it need not be parsed again

	mu           sync.Mutex
	findings     uint64      // how often the root was found
	markerChecks int         // for how many more checks the new marker is read again
	markerName   string      // name of the marker that the records belong to, "" if unknown
	current      *OpenedRoot // nil before the first successful opening
	lost         string      // why the root must not be used, "" if it may be used
	cause        error       // of the last loss
	markerless   bool        // the root is lost because it has no marker, and approve makes a new one
}

func newRootKeeper(open func() (vfs.FS, error), want Marker, logger *slog.Logger) *rootKeeper {
	k := &rootKeeper{
		open: open, want: want, logger: logger, lost: "not opened yet",
		onLost: func(string) {}, since: want.Generation, Kick: wait.NewSignal(),
		onMake: func(string) error { return nil }, onFound: func(*Found) error { return nil },
	}
	k.free.Store(-1)
	return k
}

// Borrow lends the root for one piece of work. The caller calls done at its end.
func (k *rootKeeper) Borrow() (g *OpenedRoot, done func(), err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.lost != "" {
		return nil, nil, fmt.Errorf("%w: %s", ErrRootLost, k.lost)
	}
	return k.lendLocked(k.current)
}

func (k *rootKeeper) lendLocked(g *OpenedRoot) (*OpenedRoot, func(), error) {
	g.users++
	return g, func() {
		k.mu.Lock()
		g.users--
		last := g.replaced && g.users == 0
		k.mu.Unlock()
		if last {
			if err := g.FS.Close(); err != nil {
				k.logger.Warn("cannot close the old root", "err", err)
			}
		}
	}, nil
}

// Verify checks that g is still the root and has this tree's marker. If not, the
// root is lost for all users.
func (k *rootKeeper) Verify(g *OpenedRoot) error {
	m, err := k.inspect(g.FS)
	k.mu.Lock()
	switch {
	case err != nil:
	case g != k.current:
		err = errors.New("the root was opened anew meanwhile")
	case k.isForeign(m.Made):
		err = errors.New("the root's marker was replaced by another node or program")
	}
	fresh := err != nil && g == k.current && k.lost == ""
	if fresh {
		k.lost, k.markerless, k.cause = err.Error(), errors.Is(err, ErrNoMarker), err
		k.onLost(k.lost) // under the lock, so that no goroutine reports the root as found before this
	}
	k.mu.Unlock()
	if err == nil {
		return nil
	}
	if fresh {
		k.logger.Warn("root lost: nothing is proposed or materialized until it is back", "err", err)
		k.Kick.Send()
	}
	return fmt.Errorf("%w: %w", ErrRootLost, err)
}

var (
	ErrNoMarker = errors.New("the tree's directory has no marker (.gatesync/marker.json), because it was emptied or its disk is not mounted. Nothing is deleted elsewhere. Mount it, or `gatesync restore` fills this directory anew. If it is right as it is, `gatesync approve` makes the other nodes follow it, and deletes there what it lacks")
	errOurs     = errors.New("the root's marker is of this node, from an earlier incarnation of the cluster")
	errCopy     = errors.New("the root is a copy of another directory")
	errOlder    = errors.New("the root's marker is of an older generation than the cluster's")
)

// isForeign reports whether a marker is another one than the records belong to.
// Markers and records of an older version have no name. The caller holds k.mu.
func (k *rootKeeper) isForeign(made string) bool {
	return made != "" && k.markerName != "" && made != k.markerName
}

// inspect compares the root with what it should be, and returns its marker.
func (k *rootKeeper) inspect(root vfs.FS) (m Marker, err error) {
	if err := root.Check(); err != nil {
		return m, err
	}
	b, err := root.ReadMarker()
	if errors.Is(err, fs.ErrNotExist) {
		return m, ErrNoMarker
	}
	if err != nil {
		return m, fmt.Errorf("cannot read the root's marker: %w", err)
	}
	if last := k.accepted.Load(); last != nil && bytes.Equal(b, last.content) {
		return last.Marker, nil
	}
	if m, err = inspectMarker(b, k.want, k.since); err == nil {
		k.accepted.Store(&markerFileContent{m, b})
	}
	return m, err
}

// inspectMarker compares the content of a marker with the expected values. since
// is the oldest generation of the cluster's present incarnation.
func inspectMarker(b []byte, want Marker, since uint64) (m Marker, err error) {
	if err := json.Unmarshal(b, &m); err != nil {
		return m, fmt.Errorf("the root's marker is damaged (%w): remove .gatesync/marker.json, then `gatesync restore` or `gatesync approve` the tree", err)
	}
	switch {
	case m.Format > markerFormat:
		return m, fmt.Errorf("the root's marker has format %d, this program knows %d: upgrade it", m.Format, markerFormat)
	case m.Cluster != want.Cluster:
		return m, fmt.Errorf("the root belongs to cluster %s, this node to %s: choose another directory", m.Cluster, want.Cluster)
	case m.Tree != want.Tree:
		return m, fmt.Errorf("the root belongs to tree %s, not %s: choose another directory", m.Tree, want.Tree)
	case m.Generation < since:
		return m, errOlder
	case m.Generation < want.Generation:
		return m, errOurs
	}
	return m, nil
}

// inPlace returns errCopy for a copy of a root. The marker names the directory in
// which it was written. A marker that names none (of an older version), or one of
// an older generation of this node, is written again.
func (k *rootKeeper) inPlace(root vfs.FS, m Marker, ours error) error {
	here, err := root.MarkerIdentity()
	switch {
	case err != nil:
		return fmt.Errorf("cannot look at the root's marker: %w", err)
	case m.DirIdentity.DiffersFrom(here):
		return errCopy
	case ours != nil || m.DirIdentity == vfs.DirIdentity{} && here != vfs.DirIdentity{}:
		return k.writeMarker(root, m.Made, m.Older)
	}
	return nil
}

// newMarker gives the root a new marker. Only for the very first marker do the
// records learn its name before it is written. In all other cases they learn it
// later, so after a crash or an error on the way the marker itself shows that the
// records do not belong to it.
func (k *rootKeeper) newMarker(root vfs.FS, first, older bool) (made string, err error) {
	k.mu.Lock()
	made = k.markerName
	k.mu.Unlock()
	switch {
	case !first && made == "": // records of an older version: from now on they name a marker other than the new one
		err = k.recordMarker("before")
	case first && made == "":
		made = rand.Text()
		err = k.recordMarker(made)
	}
	if err != nil {
		return "", err
	}
	if !first {
		made = rand.Text()
	}
	k.mu.Lock()
	k.markerChecks = maxMarkerChecks
	k.mu.Unlock()
	return made, k.writeMarker(root, made, older)
}

func (k *rootKeeper) recordMarker(made string) error {
	if err := k.onMake(made); err != nil {
		return fmt.Errorf("cannot write the tree's records: %w", err)
	}
	k.mu.Lock()
	k.markerName = made
	k.mu.Unlock()
	return nil
}

func (k *rootKeeper) writeMarker(root vfs.FS, made string, older bool) error {
	place, err := root.MarkerIdentity()
	if err != nil {
		return fmt.Errorf("cannot make the root's marker: %w", err)
	}
	m := k.want
	m.Made, m.Older, m.DirIdentity = made, older, place
	b, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	if err := root.WriteMarker(append(b, '\n')); err != nil {
		return fmt.Errorf("cannot write the root's marker: %w", err)
	}
	return nil
}

// Found describes a root that was found and may be used.
type Found struct {
	Root     *OpenedRoot
	Reopened bool   // it is another directory, or another opening, than before
	Marker   string // name of its marker
	Find     uint64 // number of this finding
	Fresh    bool   // the records belong to another marker or to none, and say nothing about this root
	Older    bool   // its marker was of an older generation
}

// find looks for the root. If the root is usable, find prepares it (recovers what
// an unfinished plan left) and lends it out again. first is true if the root
// never had a marker of this node. remake is true if an operator wants it to have
// a new one.
func (k *rootKeeper) find(ctx context.Context, first, remake bool, prepare func(ctx context.Context, root vfs.FS, other bool) error) (Found, error) {
	k.mu.Lock()
	g, done := k.current, func() {}
	if g != nil {
		_, done, _ = k.lendLocked(g)
	}
	k.mu.Unlock()
	defer func() { done() }()

	found := Found{Root: g}
	var trouble error
	if g != nil {
		trouble = g.FS.Check()
	}
	// An opening can become useless for good while the path is fine. Its
	// directory was replaced, its handle is stale, or its mount was removed by
	// force.
	if g == nil || trouble != nil {
		root, err := k.open()
		if err != nil && errors.Is(trouble, vfs.ErrRootMissing) {
			err = trouble // this error says what to do
		}
		if err != nil {
			return Found{}, k.stayLost(err)
		}
		found.Root, found.Reopened = &OpenedRoot{FS: root}, true
	}
	m, err := k.inspect(found.Root.FS)
	found.Marker, found.Older = m.Made, m.Older
	if err == nil || errors.Is(err, errOurs) {
		err = k.inPlace(found.Root.FS, m, err)
	}
	if errors.Is(err, errCopy) {
		k.logger.Warn("the root is a copy of another directory, so its files are compared again and all differences are held")
		found.Marker, err = k.newMarker(found.Root.FS, false, false)
	}
	if errors.Is(err, errOlder) || (first || remake) && errors.Is(err, ErrNoMarker) {
		found.Older = errors.Is(err, errOlder)
		found.Marker, err = k.newMarker(found.Root.FS, first && !found.Older, found.Older)
	}
	news := k.judge(&found, first)
	if err == nil && prepare != nil {
		err = prepare(ctx, found.Root.FS, found.Fresh || found.Reopened && g != nil)
	}
	if err == nil && news {
		err = k.persist(&found)
	}
	if err != nil {
		if found.Reopened {
			_ = found.Root.FS.Close()
		}
		return Found{}, k.stayLost(err)
	}
	k.mu.Lock()
	k.current, k.lost, k.markerless = found.Root, "", false
	k.findings++
	found.Find = k.findings
	if found.Marker != "" {
		k.markerName = found.Marker
	}
	if found.Reopened && g != nil {
		g.replaced = true // its last user closes it
	}
	k.mu.Unlock()
	return found, nil
}

// judge finds out whether the records say anything about a usable root. It
// reports whether there is news to save about the root.
func (k *rootKeeper) judge(found *Found, first bool) (news bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	named := found.Marker != "" && found.Marker != k.markerName
	found.Fresh = k.isForeign(found.Marker) || first && (found.Marker == "" || named)
	found.Older = found.Older && found.Fresh
	return first || named
}

// Finding returns the number of the last finding of the root. Read it before
// Borrow, to mark what is seen in the borrowed root.
func (k *rootKeeper) Finding() uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.findings
}

// Name returns the name of the marker that the records belong to.
func (k *rootKeeper) Name() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.markerName
}

func (k *rootKeeper) persist(found *Found) error {
	if err := k.onFound(found); err != nil {
		return fmt.Errorf("cannot write the tree's records: %w", err)
	}
	return nil
}

// stayLost saves why the root is lost now.
func (k *rootKeeper) stayLost(err error) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.lost, k.markerless, k.cause = err.Error(), errors.Is(err, ErrNoMarker), err
	return fmt.Errorf("%w: %w", ErrRootLost, err)
}

// State returns why the root is lost, "" if it is usable. bare is true if it is
// lost because it has no marker.
func (k *rootKeeper) State() (lost string, bare bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.lost, k.markerless
}

// close closes the root. No caller may borrow it afterwards.
func (k *rootKeeper) close() error {
	k.mu.Lock()
	g := k.current
	k.current, k.lost = nil, "closed"
	k.mu.Unlock()
	if g == nil {
		return nil
	}
	return g.FS.Close()
}
