package artifact

import (
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// This file has the values by which a hand edit waits on its node until the gateway there has loaded it.

// Deployer is a Follower whose gateway tells whether it has loaded a file.
type Deployer interface {
	// WholeOf returns what the gateway deploys a path with. It is zero for a path that no gateway deploys.
	// It reads no disk, and any goroutine may call it.
	WholeOf(p manifest.Path, committed *manifest.Manifest) Whole
}

// Whole is a file or a folder that a gateway loads or refuses as a whole.
type Whole struct {
	Path manifest.Path
	// Application is the same for wholes that replace each other, such as an archive and a folder. It may be empty.
	Application string
	// IsServedAsItIs is set for a file of a folder that the gateway does not load, such as a page.
	// It shares the verdict of the code that was edited with it, and has none of its own.
	IsServedAsItIs bool
}

// Has reports whether a path is that of the whole, or lies in it.
func (w Whole) Has(p manifest.Path) bool { return p == w.Path || p.Under(w.Path) }

// Keeper says what holds a LocalEdit.
type Keeper uint8

// The keepers. The loop lists only the edits of the first two.
const (
	NotHeld   Keeper = iota
	ByGateway        // its gateway has refused it, or another edit of its unit
	ByCheck
	ByGuard // it is a part of a mass deletion
)

// LocalEdit is an edit that waits for the verdict of its own gateway, or that is held.
type LocalEdit struct {
	Path     manifest.Path
	Whole    Whole
	Old, New manifest.Entry    // the committed entry, and the one on the disk
	Base     manifest.Revision // of the committed entry when it began to wait
	Since    time.Time         // when it began to wait

	SwappedIn   manifest.Path // the folder with which it was moved into the tree, or ""
	IsUnsettled bool          // the file is missing, and does not count as deleted yet
	IsAsked     bool          // a command waits for it

	Keeper   Keeper
	Lacks    string        // the name of the Need for which it is held, or ""
	HeldWith manifest.Path // the edit of its unit because of which it is held, or ""
}

// IsHeld reports whether the edit stays on its node until something changes.
func (e LocalEdit) IsHeld() bool { return e.Keeper != NotHeld }

// Need is a name that the other gateways would lack if an edit travelled alone. They would load it, and then fail requests.
type Need struct {
	Name string
	With manifest.Path // the edit that defines the name or ends its use; "" if there is none
}

// Step is what happens next with a LocalEdit.
type Step uint8

// The steps.
const (
	AwaitPoll      Step = iota // it stays as it is, and a verdict is expected
	AwaitStart                 // it stays as it is, because the gateway does not serve
	Send                       // all nodes get it at once
	SendToTry                  // this gateway cannot judge it, so another one tries it first
	Hold                       // it stays on this node until it is corrected
	Discard                    // the committed entry returns, and the content of the edit becomes a saved copy
	AwaitSuccessor             // it stays as it is, because the next version of a deleted file may follow
	Adopt                      // another node has deleted the file, and this one deletes it too, because it has the next version
)

// Sends reports whether an edit leaves its node by a step.
func (s Step) Sends() bool { return s == Send || s == SendToTry }

// Waits reports whether an edit has no verdict yet.
func (s Step) Waits() bool { return s == AwaitPoll || s == AwaitStart || s == AwaitSuccessor }

// Decision is the next step of a LocalEdit.
type Decision struct {
	LocalEdit
	Step Step
	Why  string // with Hold, for people; Lacks or HeldWith takes its place

	// Unit is equal for the decisions of a round that pass or fall together. Zero stands for an edit by itself.
	Unit int
	// Successor is the edit of the same unit that takes the place of a deleted file, or "".
	Successor manifest.Path
	// IsMalformed is set for a file that is sent only for the check to refuse it.
	IsMalformed bool
}

// Unsent names a LocalEdit for the other nodes.
type Unsent struct {
	Path   manifest.Path `json:"path"`
	IsHeld bool          `json:"held,omitempty"`
	// AwaitsStart is set if the edit waits for a gateway that does not serve.
	AwaitsStart bool `json:"awaits_start,omitempty"`
	// AwaitsSuccessor is set if it waits for the next version of a deleted file.
	AwaitsSuccessor bool `json:"awaits_successor,omitempty"`
}

// Half is a deletion or a new version that has not left its node. Another node may have the other half of the same change.
type Half struct {
	Path       manifest.Path
	IsDeletion bool

	// These describe a new version.
	Claims       []string
	IsRefused    bool // it has a fault of its own
	IsUnreadable bool
	IsUnserved   bool // the gateway of its node runs no earlier version either
}
