package treestate

import (
	"os"
	"path/filepath"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/datadir"
)

// repairFile lies directly in the data directory, so that the daemon can remove one that root has made.
func (f Files) repairFile() string { return filepath.Join(string(f.dir), "cluster-wins."+f.tree) }

// RequestRepair makes the tree start as with cluster_wins, until EndRepair. It is a file because systemd may start the node,
// and because a repair that is interrupted must not leave the rest of the damage to count as edits.
func (f Files) RequestRepair() error { return datadir.WriteJSON(f.repairFile(), true) }

// RepairRequested reports whether a repair has yet to end.
func (f Files) RepairRequested() bool {
	_, err := os.Lstat(f.repairFile())
	return err == nil
}

// EndRepair removes the request, if there is one.
func (f Files) EndRepair() error {
	if !f.RepairRequested() {
		return nil
	}
	return atomicfile.Remove(f.repairFile())
}

// RepairRequests returns the files of all open requests in a data directory.
func RepairRequests(dataDir string) []string {
	files, _ := filepath.Glob(Of(dataDir, "*").repairFile()) // they are only mentioned
	return files
}
