package machine

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func importStep(node string, seq uint64, step manifest.ImportStep, changes ...*pb.Change) *pb.Command {
	set := &pb.Changeset{Id: &pb.ChangesetID{Node: node, Seq: seq}, Tree: "server", ImportStep: uint32(step), Changes: changes}
	return NewProposal(set, 0)
}

func TestTheLogRecordsAnUnfinishedImport(t *testing.T) {
	newDir := &pb.Change{Path: []byte("next"), New: &pb.Entry{Kind: uint32(manifest.Dir), Mode: 0o755}}
	firstDir := &pb.Change{Path: []byte("first"), New: newDir.GetNew()}
	for name, c := range map[string]struct {
		format   uint32
		next     *pb.Command
		importer string
		revision manifest.Revision
	}{
		"a further part":          {ImportsFormat, importStep("n-1", 2, manifest.ImportPart, newDir), "n-1", 2},
		"the last part":           {ImportsFormat, importStep("n-1", 2, manifest.ImportEnd, newDir), "", 2},
		"an end without changes":  {ImportsFormat, importStep("n-1", 2, manifest.ImportEnd), "", 2},
		"an edit of another node": {ImportsFormat, importStep("n-2", 1, manifest.NoImport, newDir), "n-1", 2},
		"a part of another node":  {ImportsFormat, importStep("n-2", 1, manifest.ImportPart, newDir), "n-1", 2},
		"an end by another node":  {ImportsFormat, importStep("n-2", 1, manifest.ImportEnd), "n-1", 1},
		"the source is removed":   {ImportsFormat, removal("n-1"), "n-1", 1},
		"a person accepts it":     {ImportsFormat, importStep("n-2", 1, manifest.ImportAccepted), "", 2},
		"a part in an old log":    {ImportsFormat - 1, importStep("n-1", 2, manifest.ImportPart, newDir), "", 2},
		"an end in an old log":    {ImportsFormat - 1, importStep("n-1", 2, manifest.ImportEnd), "", 1},
	} {
		m := founded()
		for _, id := range []string{"n-1", "n-2", "n-3"} {
			mustDo(t, m, knowing(id, MaxFormat))
		}
		mustDo(t, m, raise(c.format))
		mustDo(t, m, importStep("n-1", 1, manifest.ImportPart, firstDir))

		m = restored(t, snapshotOf(t, m))
		mustDo(t, m, c.next)
		if view, _ := m.View("server"); view.Importer != c.importer || view.Revision != c.revision {
			t.Errorf("%s: importer %q at revision %d, want %q at %d", name, view.Importer, view.Revision, c.importer, c.revision)
		}
	}
}
