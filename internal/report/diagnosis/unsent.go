package diagnosis

import (
	"fmt"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/node/status"
)

// ownUnsentEdits is unsentEdits for a tree of this node.
func ownUnsentEdits(node string, t status.TreeStatus) []Finding {
	if t.Release == nil || t.Release.Artifacts == nil {
		return nil
	}
	return unsentEdits(node, t.Release.Artifacts.Unsent)
}

// unsentEdits names the hand edits that wait for the gateway of a node. The held ones have findings of their own.
func unsentEdits(node string, edits []artifact.Unsent) []Finding {
	waiting := lists.Filter(edits, func(e artifact.Unsent) bool { return !e.IsHeld })
	if len(waiting) == 0 {
		return nil
	}

	first, awaitsStart := lists.Find(waiting, func(e artifact.Unsent) bool { return e.AwaitsStart })
	if !awaitsStart {
		first = waiting[0]
	}

	f := Finding{
		Code: EditAwaitsGateway, Severity: Note, Title: fmt.Sprintf("an edit of %q waits for the gateway of %s", first.Path, node),
		Detail: "The other nodes get it when that gateway has loaded it.",
	}
	if first.AwaitsSuccessor {
		f.Title = fmt.Sprintf("the deletion of %q waits on %s for a next version", first.Path, node)
		f.Detail = "The other nodes get it after a minute, or with `gatesync wait` on that node."
	}
	if len(waiting) > 1 {
		f.Title += ", with " + text.Plural(len(waiting)-1, "other path")
	}
	if awaitsStart {
		f.Severity = Warning
		f.Advice = "Start that gateway. After three minutes, or with `gatesync wait` on that node, another one tries the edit instead."
	}
	return []Finding{f}
}
