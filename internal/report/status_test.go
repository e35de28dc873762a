package report

import (
	"testing"

	"github.com/gatesync/gatesync/node/status"
	"github.com/gatesync/gatesync/syncer"
)

// While the storage of a tree is unknown, the status says so, and why.
func TestStorageIsUnknownUntilItIsKnown(t *testing.T) {
	for want, at := range map[string]syncer.Location{
		storageUnknown: {Unknown: true, Why: "waiting for gw2"},
		"local":        {},
	} {
		ts := status.TreeStatus{Storage: storageUnknown, StorageWhy: "the tree does not answer"}
		(&Report{}).placeStatus(&ts, at)
		if ts.Storage != want || ts.StorageWhy != at.Why {
			t.Errorf("%+v is told as %q, because %q", at, ts.Storage, ts.StorageWhy)
		}
	}
}
