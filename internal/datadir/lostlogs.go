package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// The extension of a lost log's file says what is left to do.
const (
	withChanges   = ".changes"
	onlyDecisions = ".decisions"
)

// ErrUnreadableLog means that a log which the node gives up cannot tell what it had.
var ErrUnreadableLog = errors.New("the old log cannot be read")

// LostLog is the last state of a log that the node has given up. It stays until package recommit has brought back what only it has.
type LostLog struct{ path string }

func (d Dir) lostLogsPath() string { return d.Path("lost-logs") }

// LostFiles has the changes of a lost log that have not returned, for the trees that the node lacks.
func (d Dir) LostFiles() string { return d.Path("lost-files") }

// HasLostFiles reports whether that directory exists. It stays until an operator deletes it.
func (d Dir) HasLostFiles() bool {
	_, err := os.Stat(d.LostFiles())
	return err == nil
}

// LostLogs lists the lost logs, the oldest first.
func (d Dir) LostLogs() (logs []LostLog, err error) {
	entries, err := os.ReadDir(d.lostLogsPath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}

	for _, e := range entries {
		if ext := filepath.Ext(e.Name()); ext == withChanges || ext == onlyDecisions {
			logs = append(logs, LostLog{filepath.Join(d.lostLogsPath(), e.Name())})
		}
	}
	return logs, err
}

// HasLostChanges reports whether the records of the trees may still refer to a lost log.
func (d Dir) HasLostChanges() bool {
	logs, err := d.LostLogs()
	return err != nil || slices.ContainsFunc(logs, LostLog.HasChanges)
}

// KeepLostLog saves the state of the node's log before it joins a cluster again. It keeps nothing of another cluster.
func (d Dir) KeepLostLog(clusterID string) error {
	return d.keepLostLog(d.Raft(), clusterID, withChanges)
}

// keepLostLog may be repeated after a crash, because a second file with the same state adds nothing to the cluster.
func (d Dir) keepLostLog(logDir, clusterID, extension string) error {
	if !raftstore.Exists(logDir) {
		return nil
	}
	state, err := raftstore.LostState(logDir)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnreadableLog, err)
	}
	if id, _, _ := state.Cluster(); id != clusterID {
		return nil
	}

	earlier, err := d.LostLogs()
	if err != nil {
		return err
	}
	number := 1
	if len(earlier) > 0 {
		number = earlier[len(earlier)-1].number() + 1
	}

	if err := os.MkdirAll(d.lostLogsPath(), 0o700); err != nil {
		return err
	}
	write := func(f *os.File) error {
		_, err := state.Freeze().WriteTo(f)
		return errors.Join(err, f.Sync())
	}
	if err := atomicfile.Put(filepath.Join(d.lostLogsPath(), fmt.Sprintf("%06d%s", number, extension)), nil, write); err != nil {
		return err
	}
	return errors.Join(atomicfile.SyncDir(d.lostLogsPath()), atomicfile.SyncDir(string(d)))
}

func (l LostLog) stem() string { return strings.TrimSuffix(l.path, filepath.Ext(l.path)) }

func (l LostLog) number() int {
	n, _ := strconv.Atoi(filepath.Base(l.stem())) // only keepLostLog names these files
	return n
}

// HasChanges reports whether the log's revisions have yet to return. Otherwise only its decisions may have to.
func (l LostLog) HasChanges() bool { return filepath.Ext(l.path) == withChanges }

// Read returns the state. If the file is damaged, the error is a machine.ErrSnapshot.
func (l LostLog) Read() (*machine.Machine, error) {
	f, err := os.Open(l.path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	state := machine.NewMachine()
	return state, state.Restore(f)
}

// EndChanges saves that each revision is committed again or saved, and that the records refer to the cluster's log.
func (l *LostLog) EndChanges() error {
	next := l.stem() + onlyDecisions
	if err := atomicfile.Rename(l.path, next); err != nil {
		return err
	}
	l.path = next
	return nil
}

// Remove deletes the state.
func (l LostLog) Remove() error { return atomicfile.Remove(l.path) }
