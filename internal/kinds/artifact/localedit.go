package artifact

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// This file has the values by which a hand edit waits on its node until the gateway there has loaded it.

// Deployer is a Follower whose gateway tells whether it has loaded a file.
type Deployer interface {
	// UnitOf returns what the gateway deploys a path with. It is zero for a path that no gateway deploys.
	// It reads no disk, and any goroutine may call it.
	UnitOf(p manifest.Path, committed *manifest.Manifest) Unit
}

// Unit is a file or a folder that a gateway loads or refuses as a whole.
type Unit struct {
	Path manifest.Path
	// Application is the same for units that replace each other, such as an archive and a folder. It may be empty.
	Application string
	// IsServedAsItIs is set for a file of a folder that the gateway does not load, such as a page.
	// It shares the verdict of the code that was edited with it, and has none of its own.
	IsServedAsItIs bool
}

// Has reports whether a path is that of the unit, or lies in it.
func (u Unit) Has(p manifest.Path) bool { return p == u.Path || p.Under(u.Path) }

// LocalEdit is an edit that waits for the verdict of its own gateway, or that is held because of that verdict.
type LocalEdit struct {
	Path     manifest.Path
	Unit     Unit
	Old, New manifest.Entry // the committed entry, and the one on the disk
	Since    time.Time      // when it began to wait
	IsHeld   bool
	Lacks    string // the name of the Need for which it is held, or ""
}

// Need is a name that the other gateways would lack if an edit travelled alone. They would load it, and then fail requests.
type Need struct {
	Name string
	With manifest.Path // the edit that defines the name or ends its use; "" if there is none
}

// Step is what happens next with a LocalEdit.
type Step uint8

// The steps.
const (
	AwaitPoll  Step = iota // it stays as it is, and a verdict is expected
	AwaitStart             // it stays as it is, because the gateway does not serve
	Send                   // all nodes get it at once
	SendToTry              // this gateway cannot judge it, so another one tries it first
	Hold                   // it stays on this node until it is corrected
	Discard                // another version has been declared since, so it becomes a saved copy
)

// Sends reports whether an edit leaves its node by a step.
func (s Step) Sends() bool { return s == Send || s == SendToTry }

// Decision is the next step of a LocalEdit.
type Decision struct {
	LocalEdit
	Step Step
	Why  string // with Hold, for people; Lacks takes its place
	// MayFailCheck is set for a malformed file, and for a deletion that such a file may replace.
	MayFailCheck bool
}

// Unsent names a LocalEdit for the other nodes.
type Unsent struct {
	Path   manifest.Path `json:"path"`
	IsHeld bool          `json:"held,omitempty"`
	// AwaitsStart is set if the edit waits for a gateway that does not serve.
	AwaitsStart bool `json:"awaits_start,omitempty"`
}
