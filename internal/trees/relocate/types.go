package relocate

import (
	"fmt"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/operation"
)

// State says where a tree is and where it has been. It survives restarts.
type State struct {
	// Directory is where the files are now, without the links that lead there.
	Directory string `json:"directory,omitempty"`
	// Previous is the directory that the last move has left, or "".
	Previous string `json:"previous,omitempty"`
	// Since is when the last move happened, and Why is the reason that its caller gave.
	Since time.Time `json:"since,omitzero"`
	Why   string    `json:"why,omitempty"`
	// Standby is true if the last move had Options.Standby, and the tree's path still leads there.
	// Options.Back then returns to Previous.
	Standby bool `json:"standby,omitempty"`
	// Places has the other directories that this node has filled or left.
	Places map[string]Place `json:"places,omitempty"`

	Submounts manifest.Subtrees `json:"submounts,omitempty"` // of Directory, as of the last standby copy
}

// Place is a directory that is not the tree's at present.
type Place struct {
	// Filled is true if the directory has had all files of Revision, and has not been the tree's since.
	Filled   bool              `json:"filled,omitempty"`
	Revision manifest.Revision `json:"revision,omitempty"`
	// Unread is true if the directory may have writes that no node has read.
	Unread bool `json:"unread,omitempty"`
	// Left is when the tree left the directory, or zero.
	Left time.Time `json:"left,omitzero"`
	// Failed is true if the tree has left the directory without reading it, and it has not been filled since.
	Failed bool `json:"failed,omitempty"`
	// Brought is a time up to which all of its ignored files and local links were brought along, or zero.
	Brought time.Time `json:"brought,omitzero"`
	// Remote is true if the directory was on a file server.
	Remote bool `json:"remote,omitempty"`
	// Mount is the mount point of the file system that had the directory.
	Mount string `json:"mount,omitempty"`
	// Followed is true while writes to the directory are carried over to the tree. Swept is true once
	// that has happened for the first time.
	Followed bool `json:"followed,omitempty"`
	Swept    bool `json:"swept,omitempty"`

	Submounts manifest.Subtrees `json:"submounts,omitempty"` // when the tree left it
}

// PlaceLeft describes a directory that the tree has just left. immediate is true if it was not read for that.
func PlaceLeft(now time.Time, immediate bool) Place {
	return Place{Unread: true, Left: now, Followed: !immediate, Failed: immediate}
}

// CarriesDeletions reports whether a sweep repeats deletions in the tree, when gone of the known paths are
// missing. Later deletions are somebody's clean-up, and so are many at once.
func (p Place) CarriesDeletions(gone, known int, limit manifest.DeleteLimit) bool {
	return p.Followed && !p.Swept && (gone <= 1 || gone != known) && !limit.Exceeded(gone, known)
}

// MayBeFromBackup reports whether a file or link in a failed directory, which differs from the committed entry,
// may be old. A backup can also have content that the history lacks, such as the loser of a conflict.
// wasHeld is true if the path was held when the tree left, which explains such content.
func (p Place) MayBeFromBackup(mtime int64, inHistory, wasHeld bool) bool {
	return inHistory || !wasHeld && mtime < p.Left.UnixNano()
}

// Whole reports whether the directory has had the whole tree, as a copy or as the tree's local directory.
func (p Place) Whole() bool { return p.Filled || !p.Left.IsZero() && !p.Remote }

// Options describes one move.
type Options struct {
	// Dir is the absolute path of the new directory. Back selects State.Previous instead.
	Dir  string `json:"dir,omitempty"`
	Back bool   `json:"back,omitempty"`
	// Link is the symbolic link through which the gateway reads. It overrides the tree's setting.
	Link string `json:"link,omitempty"`
	// DryRun writes nothing, and returns the refusal or the result that the move would have.
	DryRun bool `json:"dry_run,omitempty"`
	// Immediate does not touch the old directory, which stays Unread, and does not wait for the hooks.
	// The new directory must be Filled, or possible to fill.
	Immediate bool `json:"-"`
	// Stopped is true if the caller has stopped the gateway, so that the move does not wait for it.
	Stopped bool `json:"-"`
	// Standby and Why are recorded in the State.
	Standby bool   `json:"-"`
	Why     string `json:"-"`
}

// Kind returns the operation that a move is. lost is true if the tree's directory cannot be used.
func (o Options) Kind(lost bool) operation.Kind {
	switch {
	case o.Immediate && o.DryRun:
		return operation.Copy
	case o.Immediate:
		return operation.Failover
	case lost && !o.DryRun:
		return operation.Rescue
	}
	return operation.Move
}

// Relative reports whether a move is about the tree's present directory, so that it is void if another move comes first.
func (o Options) Relative() bool { return o.Back || o.Immediate && !o.DryRun }

// Result describes a move, or an update of a copy.
type Result struct {
	Tree string `json:"tree"`
	// From is where the old directory is afterwards, and To is the new one.
	From string `json:"from"`
	To   string `json:"to"`
	// Method is how the gateway's path is switched, and Link is that path unless a hook does it.
	Method Method `json:"method,omitempty"`
	Link   string `json:"link,omitempty"`
	// Moved is true if the gateway's path was switched, even if an error has followed.
	Moved  bool `json:"moved"`
	DryRun bool `json:"dry_run"`
	// GatewayStopped is true if the gateway is known not to run, so that it reads the files at its start.
	GatewayStopped bool `json:"gateway_stopped,omitempty"`
	// Restarted is the unit that was restarted for the move. With names the other trees that have moved in that restart.
	Restarted string   `json:"restarted,omitempty"`
	With      []string `json:"with,omitempty"`
	// SharedWith names the other nodes that use the new directory.
	SharedWith []string          `json:"shared_with,omitempty"`
	Revision   manifest.Revision `json:"revision"`
	// Written and Removed count the tree's entries that were changed in the new directory. Local counts
	// the ignored files and local links that were copied there.
	Written int `json:"written"`
	Removed int `json:"removed"`
	Local   int `json:"local"`
	// Carried counts the edits that were taken over from the old directory.
	Carried int `json:"carried"`
	// Conflicts has the paths whose content was saved as a conflict.
	Conflicts []string `json:"conflicts,omitempty"`
	// Warnings says what could not be brought along, and what is still to do.
	Warnings []string `json:"warnings,omitempty"`
}

// Method is a way to make the gateway's path lead to another directory.
type Method string

// The methods.
const (
	ByLink     Method = "link"     // a symbolic link is replaced
	ByExchange Method = "exchange" // a directory is exchanged with a symbolic link
	ByHook     Method = "hook"     // hooks.switch does it
)

// RefusedError means that a move or a copy is not possible as things are. The tree is where it was.
type RefusedError struct{ Why string }

func (e *RefusedError) Error() string { return e.Why }

func refuse(format string, args ...any) error {
	return &RefusedError{Why: fmt.Sprintf(format, args...)}
}
