package target

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// treeState holds the last push and the recent deletions of a tree. A target saves it beside the
// records.
type treeState struct {
	Cluster     string     `json:"cluster,omitempty"`     // that the tree belongs to
	Incarnation uint64     `json:"incarnation,omitempty"` // of that cluster
	Revision    uint64     `json:"revision,omitempty"`    // of the newest push
	Deletes     []deletion `json:"deletes,omitempty"`
	// Successor is the last one that a push has named; see pb.PushTree.
	Successor string `json:"successor,omitempty"`
	// AddedInHold has the paths of the files that pushes have added while the guard held their deletions.
	AddedInHold [][]byte `json:"added_in_hold,omitempty"`
	// HeldDeletions has the paths of the files that the guard has kept in the last push.
	HeldDeletions [][]byte `json:"held_deletions,omitempty"`
	// MaxDelete replaces the count of the default limit, unless it is 0. The first push sets it.
	MaxDelete int `json:"max_delete,omitempty"`
	// ExpiringCopies has the ids of the saved copies of other senders' files.
	ExpiringCopies []string `json:"expiring_copies,omitempty"`
	// NeverDeletes is set if a push has asked for DeleteNo, which then replaces the default policy.
	NeverDeletes bool `json:"never_deletes,omitempty"`
	// NoChmod is set if the last push has found that the tree does not allow chmod.
	NoChmod bool `json:"no_chmod,omitempty"`
}

type deletion struct {
	At    time.Time `json:"at"`
	Count int       `json:"count"`
}

// deleteWindow is the window of the deletion guard.
const deleteWindow = time.Minute

// readJSON leaves v as it is if there is no file. An error ends with the advice.
func readJSON[T treeState | senderList | map[string]pusherMark](file string, v *T, advice string) error {
	b, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(b, v)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read %s: %w; %s", file, err, advice)
	}
	return nil
}

// writeJSON replaces the file and flushes it, because the target must not forget a
// revision or a pusher.
func writeJSON[T treeState | senderList | map[string]pusherMark](file string, v T) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return vfs.ReplaceFile(file, append(b, '\n'), 0o600)
}

// admit refuses a source that is older than the last push of the same cluster, and
// otherwise remembers it. The fence checks which pusher is the newest.
func (s *treeState) admit(cluster string, incarnation, revision uint64) error {
	if cluster == "" { // `gatesync push --from`
		return nil
	}
	if s.Cluster == cluster {
		switch {
		case incarnation < s.Incarnation:
			return refused(CodeStale, "this cluster has been recovered since (incarnation %d was pushed here, this node has %d), and this node does not know it yet", s.Incarnation, incarnation)
		case incarnation == s.Incarnation && revision < s.Revision:
			return refused(CodeStale, "revision %d was pushed here, and this node is still at revision %d; run `gatesync wait` on it, then push again", s.Revision, revision)
		}
	}
	s.Cluster, s.Incarnation, s.Revision = cluster, incarnation, revision
	return nil
}

// recent counts the deletions within the window. It keeps those that lie in the future
// because the clock was set back.
func (s *treeState) recent(now time.Time) int {
	s.Deletes = slices.DeleteFunc(s.Deletes, func(d deletion) bool { return now.Sub(d.At).Abs() >= deleteWindow })
	return lists.Sum(s.Deletes, func(d deletion) int { return d.Count })
}
