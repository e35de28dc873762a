package repair

import (
	"cmp"
	"fmt"

	"github.com/gatesync/gatesync/manifest"
)

// Preview precedes the action of a dry run. An older daemon refuses an unknown action, but would ignore a new field.
const Preview = "preview-"

// AwaitsPair is a part of each text about a key or a certificate that waits for the other one. It is stored and sent, too.
const AwaitsPair = "waits for the other file of its pair"

// Cause says what a held path waits for.
type Cause uint8

// The causes.
const (
	ByGuard        Cause = iota // the guard of the note says it all; for the check, that is a refusal
	NotTried                    // the check has passed the edit, and its gateway cannot try it now
	HalfPair                    // a key or a certificate waits for the other one
	Doubtful                    // old files may be a rollback, so only a user may replace them
	StillNamed                  // another file names what the edit removes
	ToOtherTree                 // the path is a link to a folder of another tree, through which the gateway reads that one
	RetiresService              // the deletion is within the limit of the guard, but takes from all gateways what they serve
	WithRetirement              // the deletion is held together with one of RetiresService; it is shown, and never stored
	LacksPart                   // the edit names a part that the other gateways lack, or drops one that they use; Text is its name
	HeldWith                    // another edit of the same unit is held; Text is its path
)

// stillNamed is the label of a removal that is held for StillNamed.
const stillNamed = "still named"

// Reason says why a path is held. reasonformat.go has the text as which it is stored and sent.
type Reason struct {
	Cause  Cause
	Left   bool   // a restore has left the change, so only an operator releases it
	Import bool   // the path belongs to the tree's first import
	Part   bool   // with Import: it is too large for one revision, so other parts may be committed
	Text   string // of the guard or the check

	Folder manifest.Path // with RetiresService: the deployment folder that would be empty; "" is the whole tree
}

// Plain returns a reason that only explains its guard.
func Plain(text string) Reason { return Reason{Text: text} }

// IsUntried reports whether the edit only waits for its gateway, which may therefore load it.
func (r Reason) IsUntried() bool { return !r.Left && r.Cause == NotTried }

// IsHalf reports whether the edit waits for a key or a certificate. The check has not seen it.
func (r Reason) IsHalf() bool { return !r.Left && r.Cause == HalfPair }

// IsStillNamed reports whether the edit removes what another file names. The check has passed it.
func (r Reason) IsStillNamed() bool { return !r.Left && r.Cause == StillNamed }

// LackedPart returns the name of the part for which the edit is held, or "".
func (r Reason) LackedPart() string {
	if r.Cause != LacksPart {
		return ""
	}
	return r.Text
}

// Holder returns the path of the edit with which this one is held, or "".
func (r Reason) Holder() manifest.Path {
	if r.Cause != HeldWith {
		return ""
	}
	return manifest.Path(r.Text)
}

// EmptiedFolder returns the reason of deletions that leave a deployment folder without any artifact.
func EmptiedFolder(folder manifest.Path, artifacts int) Reason {
	text := fmt.Sprintf("all %d", artifacts) + beforeFolder + cmp.Or(string(folder), rootFolder) + afterFolder
	return Reason{Cause: RetiresService, Text: text, Folder: folder}
}

// For returns the reason as it is shown for a path. Deletions that are held together all store the same reason,
// although it names only one folder.
func (r Reason) For(p manifest.Path) Reason {
	isOfFolder := r.Folder == "" || p == r.Folder || p.Under(r.Folder) || r.Folder.Under(p)
	if r.Cause == RetiresService && !isOfFolder {
		r.Cause = WithRetirement
	}
	return r
}

// Label says in short what holds a path: its guard, unless it is half of a pair or still named.
func (r Reason) Label(guard string) string {
	switch {
	case r.IsHalf():
		return AwaitsPair
	case r.IsStillNamed():
		return stillNamed
	}
	return guard
}
