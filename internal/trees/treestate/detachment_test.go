package treestate

import (
	"errors"
	"os"
	"testing"
)

func TestUndoKeepsAnEarlierDetachment(t *testing.T) {
	dataDir := t.TempDir()
	earlier, fresh := Of(dataDir, "earlier"), Of(dataDir, "fresh")
	var d Detachment
	addRecords := func(f Files) error { return os.WriteFile(f.dir.Records(f.tree), nil, 0o600) }
	err := errors.Join(os.Mkdir(dataDir+"/trees", 0o700), addRecords(earlier), addRecords(fresh))
	err = errors.Join(err, earlier.Detach(), d.Add(earlier), d.Add(fresh))
	if err != nil || !fresh.Detached() {
		t.Fatalf("the tree was not detached: %v", err)
	}

	err = d.Undo()
	if err != nil || !earlier.Detached() || fresh.Detached() {
		t.Errorf("detached are the earlier tree: %t, the fresh one: %t; %v", earlier.Detached(), fresh.Detached(), err)
	}
}
