package machine

import (
	"maps"
	"testing"

	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestACommitNamesTheLocksOfItsNodeFromFormat8(t *testing.T) {
	for format, want := range map[uint32]map[string]string{7: nil, 8: {"of-n-1": "run"}} {
		m, members := founded(), []string{"n-1", "n-2", "n-3"}
		for _, id := range members {
			mustDo(t, m, knowing(id, MaxFormat))
		}
		mustDo(t, m, raise(format))
		for _, id := range members {
			take := &pb.PutLock{Lock: &pb.Lock{Name: "of-" + id, Holder: "run", Node: "name-" + id}}
			mustDo(t, m, &pb.Command{Format: format, Do: &pb.Command_PutLock{PutLock: take}})
		}
		mustCommit(t, m, changeset(1, manifest.PerPath, write("a", 0, dir)))
		if got := restored(t, snapshotOf(t, m)).History("server", 0, 1)[0].Locks; !maps.Equal(got, want) {
			t.Errorf("format %d: %v, want %v", format, got, want)
		}
	}
}
