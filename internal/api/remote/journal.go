package remote

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/atomicfile"
)

const (
	// maxJournalSize is the size at which a journal's file replaces the older one.
	maxJournalSize = 4 << 20
	// maxActionText bounds the command and the error of an action, in bytes.
	maxActionText = 1 << 10
)

// The values of Action.Result.
const (
	Done   = "done"
	Failed = "failed"
	// Begun means that the action still runs, or that the daemon stopped before it had ended.
	Begun = "begun"
)

// Action is one change that a person has asked a node for.
type Action struct {
	ID   string    `json:"id"`
	Time time.Time `json:"time"`
	Node string    `json:"node"` // name of the node that has carried it out
	Actor
	Command string `json:"command"` // like the arguments of gatesync
	Result  string `json:"result"`
	Error   string `json:"error,omitempty"`
}

// Journal keeps the actions of one node in a file of JSON lines, and older ones in a second file.
// An action has one line from before it began, and one with its result.
type Journal struct {
	Path   string
	Node   string // name of this node
	Logger *slog.Logger

	mu sync.Mutex
}

// Begin records an action on disk before it is carried out. The returned function records its result.
// If the file cannot be written, only the daemon's log has the action, because a node with a full
// disk must still take commands.
func (j *Journal) Begin(actor Actor, command string) (end func(error)) {
	a := Action{
		ID: rand.Text(), Time: time.Now().UTC(), Node: j.Node, Actor: actor.plain(),
		Command: cluster.PlainText(command, maxActionText), Result: Begun,
	}
	j.Logger.Info("action", "command", a.Command, "by", a.String())
	j.write(a)
	return func(err error) {
		a.Result = Done
		if err != nil {
			a.Result, a.Error = Failed, cluster.PlainText(err.Error(), maxActionText)
		}
		j.write(a)
	}
}

func (j *Journal) write(a Action) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if err := j.appendLine(a); err != nil {
		j.Logger.Warn("an action could not be recorded", "command", a.Command, "by", a.String(), "result", a.Result, "err", err)
	}
}

func (j *Journal) appendLine(a Action) error {
	line, err := json.Marshal(a)
	if err != nil {
		return err
	}
	info, err := os.Stat(j.Path)
	fresh := err != nil
	if !fresh && info.Size() >= maxJournalSize {
		if err := os.Rename(j.Path, j.olderPath()); err != nil {
			return err
		}
		fresh = true
	}
	f, err := os.OpenFile(j.Path, os.O_WRONLY|os.O_APPEND|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(append([]byte{'\n'}, line...)) // the break comes first, so it also ends a line that a crash has cut
	if a.Result == Begun {
		err = errors.Join(err, f.Sync())
	}
	if fresh {
		if dir := new(syscall.Stat_t); os.Geteuid() == 0 && syscall.Stat(filepath.Dir(j.Path), dir) == nil {
			err = errors.Join(err, f.Chown(int(dir.Uid), -1)) // the daemon must be able to continue the file of root's command
		}
		err = errors.Join(err, atomicfile.SyncDir(filepath.Dir(j.Path)))
	}
	return errors.Join(err, f.Close())
}

func (j *Journal) olderPath() string { return j.Path + ".1" }

// List returns the newest actions first, at most limit of them. A limit of 0 returns all.
func (j *Journal) List(limit int) ([]Action, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	all, position := []Action{}, map[string]int{}
	for _, path := range []string{j.olderPath(), j.Path} {
		content, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for line := range bytes.Lines(content) {
			var a Action
			if json.Unmarshal(line, &a) != nil { // empty, or cut by a crash
				continue
			}
			if i, ok := position[a.ID]; ok {
				all[i] = a
			} else {
				position[a.ID], all = len(all), append(all, a)
			}
		}
	}
	slices.Reverse(all)
	if limit > 0 && limit < len(all) {
		all = all[:limit]
	}
	return all, nil
}
