package cli

import (
	"fmt"
	"os"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/store/records"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// maxBackupHeader bounds what isBackup reads of a file.
const maxBackupHeader = 1 << 20

// mistakenBackup returns an error that points to restore-cluster if an argument of restore is a backup.
func mistakenBackup(args []string) error {
	if file, ok := lists.Find(args, isBackup); ok {
		return fmt.Errorf("%s is a backup, and this command only discards held changes: "+
			"`gatesync restore-cluster %s` makes a cluster from it", text.Path(file), text.Quote(file))
	}
	return nil
}

// isBackup reports whether a file can be read and begins like a backup.
func isBackup(file string) bool {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return false
	}
	f, err := os.Open(file)
	if err != nil {
		return false
	}
	defer f.Close()
	var first pb.BackupRecord
	return records.NewReader(f, 1<<12, maxBackupHeader).Next(&first) == nil && first.GetHeader().GetClusterId() != ""
}
