package deploy

import (
	"fmt"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// Phase says how far a deployment is.
type Phase string

// The phases of a deployment.
const (
	Open       Phase = "open"       // programs write into the tree
	Committing Phase = "committing" // the changes may have been proposed
	Committed  Phase = "committed"  // the log has the changes, and the tree waits for their revision
	Aborting   Phase = "aborting"   // the tree is being put back
)

// Record is what a node saves about a deployment.
type Record struct {
	ID       string    `json:"id"`
	Phase    Phase     `json:"phase"`
	Message  string    `json:"message,omitempty"`
	Author   string    `json:"author,omitempty"`
	Deadline time.Time `json:"deadline"`
	// Attached is true if a command holds the lock file. The deployment is aborted when no process holds it.
	Attached bool `json:"attached,omitempty"`
	// Device is the file system of the tree's directory at the beginning.
	Device uint64 `json:"device"`
	// Generation is that of the directory to which the deployment writes.
	Generation uint64 `json:"generation,omitempty"`
	// Empty is true if the daemon has last seen the directory without entries, and Emptied if it ever has.
	Empty   bool `json:"empty,omitempty"`
	Emptied bool `json:"emptied,omitempty"`
	// Unread lists the paths that were busy or unreadable at the beginning.
	Unread []manifest.Path `json:"unread,omitempty"`
	// Revision has all changes of a deployment that is committed.
	Revision manifest.Revision `json:"revision,omitempty"`
	// Why is the reason for an abort.
	Why string `json:"why,omitempty"`
}

// Describe says in a few words what happens to the tree.
func (r Record) Describe() string {
	switch r.Phase {
	case Committing:
		return "a deployment is being committed"
	case Committed:
		return fmt.Sprintf("a deployment is committed and waits for revision %d", r.Revision)
	case Aborting:
		return "a deployment is being aborted"
	}
	return "a deployment is in progress"
}

// AwaitsUser reports whether the deployment lasts until a command commits or aborts it.
func (r Record) AwaitsUser(now time.Time, lockFile string) bool {
	return r.Phase == Open && !now.After(r.Deadline) && (!r.Attached || InUse(lockFile))
}
