package machine

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func raise(to uint32) *pb.Command {
	return &pb.Command{Format: Format, Do: &pb.Command_SetFormat{SetFormat: &pb.SetFormat{Format: to}}}
}

// knowing is put for a member that understands formats up to this one.
func knowing(id string, format uint32) *pb.Command {
	c := put(id)
	c.GetPutMember().Member.Format = format
	return c
}

// A format that a member does not understand is not set, whoever proposes it. The machine checks
// this when it applies the command.
func TestPromise_Order_FormatRaisedOnlyWhenAllUnderstand(t *testing.T) {
	m := founded()
	wantCode(t, m.Apply(raise(0)), CodeMalformed)
	wantCode(t, m.Apply(raise(Format)), Done)
	for _, id := range []string{"n-1", "n-2"} {
		mustDo(t, m, knowing(id, MaxFormat+1))
	}
	wantCode(t, m.Apply(raise(MaxFormat+1)), CodeFormat) // n-3 has said nothing
	if m.Ahead() != 0 || m.Format() != Format {
		t.Fatalf("ahead %d, active %d", m.Ahead(), m.Format())
	}
	mustDo(t, m, addTree("tenants")) // the machine still works
}

// A machine stops before an entry whose format it does not know.
func TestPromise_Order_MachineStopsBeforeWhatItDoesNotKnow(t *testing.T) {
	m := founded()
	for _, id := range []string{"n-1", "n-2", "n-3"} {
		mustDo(t, m, knowing(id, MaxFormat+1))
	}
	mustCommit(t, m, changeset(1, manifest.PerPath, write("d", 0, dir)))
	before := snapshotOf(t, m)
	wantCode(t, m.Apply(raise(MaxFormat+1)), CodeFormat)
	if m.Ahead() != MaxFormat+1 {
		t.Fatalf("ahead %d", m.Ahead())
	}
	wantCode(t, m.Apply(propose(changeset(2, manifest.PerPath, write("e", 0, dir)))), CodeFormat)
	wantCode(t, m.Apply(addTree("tenants")), CodeFormat)
	if !bytes.Equal(before, snapshotOf(t, m)) {
		t.Fatal("the state has changed behind a format that is not known")
	}
	// It also refuses a snapshot of that format.
	newer := founded()
	newer.format = MaxFormat + 1
	var buf bytes.Buffer
	if _, err := newer.Freeze().WriteTo(&buf); err != nil {
		t.Fatal(err)
	}
	var unknown *NewerError
	err := NewMachine().Restore(&buf)
	if !errors.As(err, &unknown) || unknown.Format != MaxFormat+1 || !strings.Contains(err.Error(), "install the version") {
		t.Fatalf("restore: %v", err)
	}
}

func TestSnapshotIsWrittenInTheActiveFormat(t *testing.T) {
	m := founded()
	header := func(b []byte) uint32 {
		rec, err := newSnapshotReader(bytes.NewReader(b)).next()
		if err != nil {
			t.Fatal(err)
		}
		return rec.GetHeader().GetFormat()
	}
	if got := header(snapshotOf(t, m)); got != Format {
		t.Fatalf("format %d, the active one is %d", got, Format)
	}
	for _, id := range []string{"n-1", "n-2", "n-3"} {
		mustDo(t, m, knowing(id, MaxFormat))
	}
	mustDo(t, m, raise(MaxFormat))
	if got := header(snapshotOf(t, m)); got != MaxFormat {
		t.Fatalf("format %d, the active one is %d", got, MaxFormat)
	}
	if got := restored(t, snapshotOf(t, m)).Format(); got != MaxFormat {
		t.Fatalf("restored to format %d", got)
	}
}

// While the first format is active, every version must come to the same state from the same
// commands, byte for byte. So versions can be mixed, and can exchange snapshots. `make test` runs
// this with the next version as well (-tags gatesync_nextformat). The digest may change only with
// this scenario. If it changes with the code, old members disagree.
func TestPromise_Order_EveryVersionComesToTheSameState(t *testing.T) {
	m := founded()
	mustDo(t, m, &pb.Command{Format: Format, Do: &pb.Command_InitCluster{InitCluster: &pb.InitCluster{
		ClusterId: "c-1", CaCertPem: ca("old"), CaKeyPem: []byte("key of old"),
	}}})
	mustDo(t, m, knowing("n-1", 1))
	mustDo(t, m, putCA("new"))
	mustCommit(t, m, changeset(1, manifest.Atomic, write("d", 0, dir), write("d/f", 0, file("1"))))
	mustCommit(t, m, changeset(2, manifest.PerPath, write("d/f", 1, file("2")), remove("d/gone", 7)))
	mustDo(t, m, &pb.Command{Format: Format, Do: &pb.Command_RemoveMember{RemoveMember: &pb.RemoveMember{Id: "n-3"}}})
	sum := sha256.Sum256(snapshotOf(t, m))
	const want = "44e6841b9106e5aa"
	if got := hex.EncodeToString(sum[:8]); got != want {
		t.Errorf("the state is %s, want %s", got, want)
	}
}
