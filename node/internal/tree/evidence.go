package tree

import (
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// evidenceOf returns what shows a refusal by a gateway with this role. The role is "" on an upgraded
// node whose settings name none. A tree that takes no edits has no use for an undone one.
func evidenceOf(role string, edits manifest.Edits) worktree.Evidence {
	switch {
	case role == "":
		return worktree.EvidenceUnknown
	case role == config.WSO2Worker, edits != manifest.EditsOffered:
		return worktree.EvidenceContent
	}
	return worktree.EvidenceBackup
}
