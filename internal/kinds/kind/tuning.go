package kind

import (
	"fmt"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/system"
)

// Tunable is a Polling gateway whose poll gatesync can set. Its Find fills Plan.Tuning if Options.Poll is set.
type Tunable interface {
	// PollOf returns the poll in the settings of the gateway that reads a tree, and reports whether that gateway was found.
	PollOf(m system.Machine, t config.Tree) (Poll, bool)
}

// Poll says how often a gateway looks for changed files.
type Poll struct {
	Dir          string // where the gateway is installed
	Every, Stock time.Duration
	// DelaysReleases is set if the gateway gets its services by the poll.
	DelaysReleases bool
}

// IsShort reports whether the poll is shorter than the product's own.
func (p Poll) IsShort() bool { return p.Every < p.Stock }

// Tuning has the edits that give a gateway another poll.
type Tuning struct {
	Poll  Poll       // after the edits
	Files []FileEdit // only those that differ
	Unit  string     // the service that runs the gateway, or ""
}

// NewTuning returns a Tuning without edits. It refuses a longer poll than the stock one, because the hooks' times assume that.
func NewTuning(poll Poll, unit string) (Tuning, error) {
	if poll.Every > poll.Stock {
		return Tuning{}, fmt.Errorf("--poll %s is longer than the gateway's own %s: name at most that", poll.Every, poll.Stock)
	}
	return Tuning{Poll: poll, Unit: unit}, nil
}

// Add adds the edit of a file, unless it changes nothing.
func (t *Tuning) Add(edit FileEdit) {
	if len(edit.Changes) > 0 {
		t.Files = append(t.Files, edit)
	}
}

// FileEdit is a new content for one of a gateway's settings files.
type FileEdit struct {
	Path          string
	Before, After []byte
	Changes       []SettingChange
	// Model is set if the file is new. It names the file whose owner, access list and label it gets.
	Model string
	// KeepsTime is set if a running gateway would deploy all its applications again for a new modification time.
	KeepsTime bool
}

// CopySuffix follows the name of a settings file in the names of its copies from before each edit. No gateway reads such a file.
const CopySuffix = ".before-poll"

// SettingChange is one value that a FileEdit changes. From or To is empty if the file lacks the setting then.
type SettingChange struct{ Name, From, To string }
