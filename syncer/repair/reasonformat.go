package repair

import (
	"strings"

	"github.com/gatesync/gatesync/manifest"
)

// This file writes and reads the text of a Reason. Data directories store it, and other versions read it, so it must not change.

const (
	leftPrefix    = "left by a restore, so it waits for approve or restore; before that: "
	importPrefix  = "first import: "
	partPrefix    = "one of its batches: "
	untriedPrefix = "waits for this gateway: "
)

var causePrefixes = [...]string{
	NotTried: untriedPrefix, HalfPair: AwaitsPair + ": ", Doubtful: "this may be a rollback or a restored backup: ",
	ToOtherTree: "it is a link into another tree: ", RetiresService: "this would retire services on all gateways: ",
	WithRetirement: "it is held with other deletions, which would retire services on all gateways: ", StillNamed: stillNamed + ": ",
	LacksPart: "with it alone, the other gateways would lack a part that is in use: ",
	HeldWith:  "it is one change with a file that stays on this node: ",
}

// These are parts of the texts of RetiresService.
const (
	beforeFolder, afterFolder = " artifacts of ", " disappeared"
	rootFolder                = "the tree"
)

// ParseReason reads the result of String. Call it once, where the text arrives from the disk, from a daemon or from a check.
func ParseReason(why string) (r Reason) {
	why, r.Left = strings.CutPrefix(why, leftPrefix)
	r.Text, r.Import = strings.CutPrefix(why, importPrefix)
	if r.Import {
		r.Text, r.Part = strings.CutPrefix(r.Text, partPrefix)
	}
	for cause, prefix := range causePrefixes {
		if text, found := strings.CutPrefix(r.Text, prefix); found && r.Cause == ByGuard {
			r.Cause, r.Text = Cause(cause), text
		}
	}
	if r.Cause == RetiresService || r.Cause == WithRetirement {
		r.Folder = parseFolder(r.Text)
	}
	return r
}

func parseFolder(text string) manifest.Path {
	_, name, _ := strings.Cut(strings.TrimSuffix(text, afterFolder), beforeFolder)
	if name == rootFolder {
		return ""
	}
	return manifest.Path(name)
}

func (r Reason) String() string {
	why := causePrefixes[r.Cause] + r.Text
	if r.Import && r.Part {
		why = partPrefix + why
	}
	if r.Import {
		why = importPrefix + why
	}
	if r.Left {
		why = leftPrefix + why
	}
	return why
}

// restoredPrefix marks the stored reason of a path in a restored tree.
const restoredPrefix = "restored: "

// MarkRestored returns the stored form of such a reason.
func MarkRestored(why string) string { return restoredPrefix + why }

// CutRestored undoes MarkRestored, and reports whether the reason had the mark.
func CutRestored(stored string) (why string, marked bool) {
	return strings.CutPrefix(stored, restoredPrefix)
}
