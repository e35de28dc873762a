package backup

import (
	"bytes"
	"io"

	"github.com/gatesync/gatesync/internal/store/records"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// PeekRules returns the presets and patterns in the header of a backup, and a reader of the whole backup.
// Older backups have none. Trust them only after Read has accepted the backup.
func PeekRules(in io.Reader) (_ []*pb.TreeRules, whole io.Reader) {
	var head bytes.Buffer
	var first pb.BackupRecord
	_ = records.NewReader(io.TeeReader(in, &head), 1<<12, maxRecord).Next(&first) // Read reports damage
	return first.GetHeader().GetRules(), io.MultiReader(&head, in)
}
