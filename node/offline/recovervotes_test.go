package offline

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
)

// An earlier version could remove a member that Raft still counted as one of two voters. The
// remaining member is then not the only voter, and `recover` must not refuse.
func TestRecoverCountsTheVoteOfARemovedNode(t *testing.T) {
	cfg := config.Default()
	cfg.DataDir, cfg.Name, cfg.Listen, cfg.FreeReserve = filepath.Join(t.TempDir(), "data"), "gw1", "127.0.0.1:7946", 1<<20
	if _, err := Init(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	r, err := OpenRecovery(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}()
	inRaft := func(id cluster.NodeID, role cluster.Role) {
		t.Helper()
		r.log.Servers = append(r.log.Servers, cluster.Member{ID: id, Role: role})
		if err := r.ask(); err != nil {
			t.Fatal(err)
		}
	}
	inRaft("n-2", cluster.NonVoter)
	if r.Facts.Needless() == nil || len(r.Facts.Members) > 0 {
		t.Errorf("a removed node without a vote counts: %+v", r.Facts.Members)
	}
	inRaft("n-3", cluster.Voter)
	if want := []RecoveryMember{{ID: "n-3", Name: "n-3", Voter: true, Removed: true}}; !slices.Equal(r.Facts.Members, want) {
		t.Errorf("the members are %+v, want %+v", r.Facts.Members, want)
	}
	if _, err := r.Do(); err != nil {
		t.Error(err)
	}
}
