package share

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/backoff"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/host/space"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// Share is a directory on a mount that several nodes see. One node writes parcels
// there, and the others read them.
//
// The directory is opened once, and all access goes through that descriptor. If the
// mount vanishes, nothing is written into the empty directory below it. If the mount
// hangs, each caller waits for a few seconds at most, and later calls fail at once.
type Share struct {
	path    string
	cluster string
	self    cluster.NodeID
	gate    *vfs.Gate
	logger  *slog.Logger
	limits  Limits
	// memberNonces returns the nonces that the other members say they have written to
	// their shares. A member that cannot use its share has none.
	memberNonces func() map[cluster.NodeID]string
	checkApart   func(real string) error // see Config

	written, read movedCounter
	wake          await.Signal // wakes Run; holds one

	mu           sync.Mutex
	top          *os.Root // the directory of the share; nil while it cannot be used
	dir          *os.Root // the directory of this cluster in it
	nonce        string   // written there by this node; "" while top is nil
	unusable     string   // why the share cannot be used; "" while it can
	since        time.Time
	failures     int                       // failed calls since a parcel was last written or read
	free         int64                     // free bytes on the mount, as of the last check
	seenNonces   map[cluster.NodeID]string // nonces that this node has found here
	readFailures map[cluster.NodeID]readFailure
	parcels      map[string]*parcel // written by this process, and not yet removed
	parcelBytes  int64              // the size of all parcels
	lastLogged   string             // the last failure that was logged
	loggedWrong  map[string]bool    // parcels with wrong content, each logged once
}

// readFailure says that a member could not read a parcel, and until when it is not
// offered another one.
type readFailure struct {
	until time.Time
	count int // consecutive failures
	why   string
}

// Limits are the timeouts, intervals and bounds of a Share. Tests shorten them.
type Limits struct {
	CheckEvery   time.Duration // between checks while the share is usable
	RetryEvery   time.Duration // between checks while it cannot be used, or while a member is not found on it yet
	CallWithin   time.Duration // the longest wait for one call into the mount
	FlushWithin  time.Duration // the same for a flush of some megabytes
	SlowAfter    time.Duration // a transfer's rate counts from here on
	MinRate      int64         // bytes a second; a slower transfer is given up
	KeepUnread   time.Duration // a parcel that some member has not read stays for this long
	LeftoverAge  time.Duration // the files of a dead node are removed at this age
	CollectEvery time.Duration // between searches for leftovers
	ReadRetry    time.Duration // until a member that could not read is offered a parcel again; doubles
	MaxBytes     int64         // of this node's parcels together
	FreeReserve  int64         // bytes that stay free on the mount
}

// DefaultLimits returns the limits of a daemon.
func DefaultLimits() Limits {
	return Limits{
		CheckEvery: 5 * time.Second, RetryEvery: time.Second, CallWithin: 2 * time.Second, FlushWithin: 5 * time.Second,
		SlowAfter: 2 * time.Second, MinRate: 1 << 20, KeepUnread: time.Minute, LeftoverAge: 2 * time.Hour, CollectEvery: time.Hour,
		ReadRetry: 5 * time.Second, MaxBytes: 4 << 30, FreeReserve: 64 << 20,
	}
}

// maxPause bounds the growing pauses after repeated failures.
const maxPause = time.Minute

// Config says how to make a Share.
type Config struct {
	Path         string // of the directory
	Cluster      string // the id; several clusters may use one share
	Self         cluster.NodeID
	MemberNonces func() map[cluster.NodeID]string // see Share
	// CheckApart returns an error if the directory, with links resolved, overlaps
	// another directory of this node. It is asked at every check; nil allows any
	// directory.
	CheckApart func(real string) error
	Logger     *slog.Logger // nil discards all lines
	// Limits and Before are for tests. Nil Limits are DefaultLimits. Before is called
	// at the start of each call into the mount, see vfs.Gate.Before.
	Limits *Limits
	Before func(op, path string) error
}

// New returns the share of a node. It does not touch the mount; Run does.
func New(c Config) *Share {
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	s := &Share{
		path: c.Path, cluster: c.Cluster, self: c.Self, memberNonces: c.MemberNonces, checkApart: c.CheckApart,
		logger: c.Logger, wake: await.NewSignal(),
		unusable: "not checked yet", since: time.Now(), seenNonces: map[cluster.NodeID]string{}, readFailures: map[cluster.NodeID]readFailure{},
		parcels: map[string]*parcel{}, loggedWrong: map[string]bool{},
	}
	if s.checkApart == nil {
		s.checkApart = func(string) error { return nil }
	}
	s.limits = *cmp.Or(c.Limits, new(DefaultLimits()))
	s.gate = vfs.NewGate(s.path).WithPatience(s.limits.CallWithin, s.limits.FlushWithin)
	s.gate.Before(c.Before)
	return s
}

// Run opens the share, and opens it again after a failure, until ctx ends. It does not
// wait for calls that hang.
func (s *Share) Run(ctx context.Context) error {
	stop := context.AfterFunc(ctx, s.gate.Hurry)
	defer stop()
	timer := time.NewTimer(0)
	defer timer.Stop()
	var upkeep time.Time
	for tries := 0; ; tries++ {
		pulse.Idle(ctx)
		select {
		case <-ctx.Done():
			s.giveUp(errors.New("the node is shutting down"))
			return nil
		case <-timer.C:
		case <-s.wake: // a call has failed; wait before the next check, because the cause may still be there
			tries = 0
			timer.Reset(s.nextPause(s.limits.RetryEvery))
			continue
		}
		pulse.Busy(ctx, pulse.Short)
		err := s.check()
		if err == nil && time.Since(upkeep) >= s.limits.CollectEvery {
			pulse.Busy(ctx, pulse.Long)
			if err = s.collect(); err == nil {
				upkeep = time.Now()
			}
		}
		if err != nil {
			s.giveUp(err)
		}
		pause := s.limits.CheckEvery
		if err != nil || len(s.unseenMembers()) > 0 && tries < 30 {
			pause = s.limits.RetryEvery
		}
		timer.Reset(s.nextPause(pause))
	}
}

// nextPause returns the pause before the next check. It grows while the share can be
// read but all writes fail.
func (s *Share) nextPause(pause time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unusable != "" && s.failures > 1 {
		pause = max(pause, backoff.Delay(s.limits.ReadRetry, maxPause, s.failures-2))
	}
	return pause
}

// check opens the share if necessary, makes sure that it is still the same directory,
// and looks for the other members.
func (s *Share) check() error {
	top, _ := s.directories()
	if top == nil {
		if err := s.open(); err != nil {
			return err
		}
		top, _ = s.directories()
	} else if err := s.checkApart(s.gate.Real()); err != nil {
		return err
	}
	free, err := vfs.Pass(s.gate, "look", func() (int64, error) { return checkDirectory(top, s.path) }, nil)
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.free = free
	s.mu.Unlock()
	s.removeUnused()
	return s.findMembers()
}

// checkDirectory makes sure that path still leads to the opened directory, and returns
// the free space of its file system.
func checkDirectory(top *os.Root, path string) (free int64, err error) {
	f, err := top.Open(".")
	if err != nil {
		return 0, err
	}
	defer f.Close()
	if replaced, err := atomicfile.Replaced(f, path); err != nil || replaced {
		return 0, cmp.Or(err, errors.New("another file system is mounted there now"))
	}
	room, err := space.OfOpen(int(f.Fd()))
	return room.Free, err
}

// findMembers looks for the nonces of the other members. A member announces its nonce
// only after it has written the file, so this node never looks too early. (An NFS
// client would remember for half a minute that the file does not exist.)
func (s *Share) findMembers() error {
	_, dir := s.directories()
	for id, nonce := range s.unseenMembers() {
		if !validNonce.MatchString(nonce) {
			continue
		}
		_, err := vfs.Pass(s.gate, "look for "+string(id), func() (fs.FileInfo, error) { return dir.Lstat(nodesDir + "/" + nonceFile(id, nonce)) }, nil)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return err
		default:
			s.mu.Lock()
			s.seenNonces[id] = nonce
			delete(s.readFailures, id)
			s.mu.Unlock()
			s.logger.Info("a member sees the same share", "path", s.path, "member", string(id))
		}
	}
	return nil
}

// unseenMembers returns the nonces of other members that were not found on the share yet.
func (s *Share) unseenMembers() map[cluster.NodeID]string {
	nonces := maps.Clone(s.memberNonces())
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(nonces, func(id cluster.NodeID, nonce string) bool {
		return id == s.self || nonce == "" || s.seenNonces[id] == nonce
	})
	return nonces
}

// Readers returns those of the nodes that see this very directory and have not failed
// to read from it lately.
func (s *Share) Readers(nodes []cluster.NodeID) (out []cluster.NodeID) {
	told := s.memberNonces()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unusable != "" {
		return nil
	}
	for _, id := range nodes {
		if n := told[id]; n != "" && n == s.seenNonces[id] && !time.Now().Before(s.readFailures[id].until) {
			out = append(out, id)
		}
	}
	return out
}

// ReadFailed notes that a member could not read a parcel. For a while it is sent the
// content instead.
func (s *Share) ReadFailed(id cluster.NodeID, why string) {
	s.mu.Lock()
	d := s.readFailures[id]
	fresh := d.why == ""
	d.until, d.why = time.Now().Add(backoff.Delay(s.limits.ReadRetry, maxPause, d.count)), why
	d.count++
	s.readFailures[id] = d
	s.mu.Unlock()
	if fresh {
		s.logger.Info("a member could not read from the share; the content is pushed to it instead", "path", s.path, "member", string(id), "why", fmt.Sprintf("%.300s", why))
	}
}

// ReadSucceeded notes that a member has read a parcel.
func (s *Share) ReadSucceeded(id cluster.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.readFailures, id)
}

// directories returns the open directories, or nil while the share cannot be used.
func (s *Share) directories() (top, dir *os.Root) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.top, s.dir
}

// giveUp closes the directories. The share stays unused until a check succeeds.
func (s *Share) giveUp(err error) {
	s.mu.Lock()
	top, dir := s.top, s.dir
	s.top, s.dir, s.nonce = nil, nil, ""
	if s.unusable == "" || top != nil {
		s.since = time.Now()
	}
	s.unusable = err.Error() + remedy(err)
	said := s.lastLogged
	s.lastLogged = stableReason(err)
	fresh := s.lastLogged != said
	s.mu.Unlock()
	if fresh {
		s.logger.Warn("the share cannot be used; content is pushed instead", "path", s.path, "err", err.Error()+remedy(err))
	}
	if top != nil {
		_ = s.gate.Close("close", func() error { return errors.Join(dir.Close(), top.Close()) })
	}
}

// remedy returns advice for the operator about a failure.
func remedy(err error) string {
	switch {
	case errors.Is(err, unix.EROFS):
		return ": export and mount it writable"
	case errors.Is(err, fs.ErrPermission):
		return ": let the daemon's user write there; it must be the same user on all nodes (root_squash turns root into nobody)"
	case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EDQUOT):
		return ": free some space there"
	case errors.Is(err, unix.ESTALE):
		return ": unmount it and mount it again"
	}
	return ""
}

// stableReason returns a failure without the parts that change at each attempt, such as
// the name of a temporary file. It keeps the log from repeating itself.
func stableReason(err error) string {
	var errno unix.Errno
	switch {
	case errors.As(err, new(*vfs.HungError)):
		return vfs.ErrHung.Error()
	case errors.As(err, &errno):
		return errno.Error()
	}
	return err.Error()
}

// callFailed gives the share up after a failed call, and wakes Run to check it.
func (s *Share) callFailed(err error) {
	s.mu.Lock()
	s.failures++
	s.mu.Unlock()
	s.giveUp(err)
	s.wake.Send()
}

// Nonce returns the name that this node has written to the share for the others to
// find, or "" while it cannot use the share.
func (s *Share) Nonce() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.nonce
}

// Close closes the directories. Call it after Run has returned.
func (s *Share) Close() error {
	s.gate.Hurry()
	top, dir := s.directories()
	if top == nil {
		return nil
	}
	s.mu.Lock()
	s.top, s.dir = nil, nil
	s.mu.Unlock()
	return s.gate.Close("close", func() error { return errors.Join(dir.Close(), top.Close()) })
}

// Moved counts blobs and the bytes of their content.
type Moved struct{ Blobs, Bytes int64 }

type movedCounter struct{ blobs, bytes atomic.Int64 }

func (m *movedCounter) add(blobs int, bytes int64) {
	m.blobs.Add(int64(blobs))
	m.bytes.Add(bytes)
}

func (m *movedCounter) load() Moved { return Moved{Blobs: m.blobs.Load(), Bytes: m.bytes.Load()} }

// Status describes a share.
type Status struct {
	Path         string
	Unusable     string                    // why it cannot be used; "" while it can
	Since        time.Time                 // when this state began
	Peers        []cluster.NodeID          // members that see the same directory
	Written      Moved                     // by this node
	Read         Moved                     // by this node
	ParcelBytes  int64                     // size of this node's parcels on the share
	StuckCalls   int                       // calls that the mount has not answered yet
	ReadFailures map[cluster.NodeID]string // members that could not read lately, and why
}

// Status returns the state of the share without touching the mount.
func (s *Share) Status() Status {
	told, stuck := s.memberNonces(), s.gate.Stuck()
	s.mu.Lock()
	defer s.mu.Unlock()
	st := Status{
		Path: s.path, Unusable: s.unusable, Since: s.since, Written: s.written.load(), Read: s.read.load(), ParcelBytes: s.parcelBytes, StuckCalls: stuck,
		ReadFailures: map[cluster.NodeID]string{},
	}
	for id, nonce := range told {
		if nonce != "" && s.seenNonces[id] == nonce {
			st.Peers = append(st.Peers, id)
		}
	}
	slices.Sort(st.Peers)
	for id, d := range s.readFailures {
		st.ReadFailures[id] = d.why
	}
	return st
}

// validNonce matches the nonces that can be part of a file name.
var validNonce = regexp.MustCompile(`^[0-9A-Za-z]{1,64}$`)
