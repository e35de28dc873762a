package client

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func fileWith(content string) manifest.Entry {
	return manifest.Entry{Kind: manifest.File, Size: int64(len(content)), Digest: manifest.DigestOf([]byte(content))}
}

func TestAnAccidentHasOnlyWhatItsNodeHasLost(t *testing.T) {
	deleted := func(p manifest.Path) manifest.Committed {
		return manifest.Committed{Path: p, Old: manifest.Node{Entry: fileWith(string(p))}}
	}
	added := func(p manifest.Path, content string) manifest.Committed {
		return manifest.Committed{Path: p, New: fileWith(content)}
	}
	edit := func(node string, changes ...manifest.Committed) manifest.Commit {
		return manifest.Commit{ID: manifest.ChangesetID{Node: node}, Origin: manifest.Origin{Kind: manifest.FromTree}, Changes: changes}
	}
	approved := edit("gw1", deleted("old/approved.xml"))
	approved.Message = "approved by ann"
	folder := manifest.Committed{Path: "api", Old: manifest.Node{Entry: manifest.Entry{Kind: manifest.Dir}}}

	commits := []manifest.Commit{
		edit("gw1", added("api/a-1.xml", "1"), added("api/a-2.xml", "2")),
		edit("gw1", deleted("api/a-1.xml"), deleted("api/a-2.xml"), folder),
		edit("gw2", deleted("other/of-gw2.xml"), added("cars/shop_2.car", "2")),
		approved,
		edit("gw1", deleted("cars/shop_1.car"), deleted("from/moved.txt"), added("to/moved.txt", "from/moved.txt"), deleted("again.xml")),
		edit("gw2", added("again.xml", "new")),
		edit("gw1", deleted("last.xml")),
	}
	for i := range commits {
		commits[i].Revision = manifest.Revision(i + 1)
	}

	for _, c := range []struct {
		paths, want []manifest.Path
		revisions   string
	}{
		{nil, []manifest.Path{"api", "api/a-1.xml", "api/a-2.xml", "last.xml"}, "revisions 2 to 7"},
		{[]manifest.Path{"api/a-2.xml"}, []manifest.Path{"api", "api/a-2.xml"}, "revision 2"},
	} {
		accident := accidentIn(commits, []string{"gw1"}, 0, c.paths)
		got := lists.Map(accident.Lost, func(ch manifest.Committed) manifest.Path { return ch.Path })
		if !slices.Equal(got, c.want) || accident.Revisions() != c.revisions {
			t.Errorf("below %q, it has %q of %s, want %q of %s", c.paths, got, accident.Revisions(), c.want, c.revisions)
		}
	}
}

var errUnreachable = errors.New("the daemon is unreachable")

// unreachable is a connection on which each call fails.
type unreachable struct{}

func (unreachable) Invoke(context.Context, string, any, any, ...grpc.CallOption) error {
	return errUnreachable
}

func (unreachable) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, errUnreachable
}

func TestTheHoldStaysUntilItsAccidentIsUndone(t *testing.T) {
	c := Client{LocalClient: pb.NewLocalClient(unreachable{}), Notice: func(string) {}}
	lost := Accident{Tree: "server", Lost: []manifest.Committed{{Path: "a.xml", New: fileWith("a")}}}
	for _, accidents := range [][]Accident{nil, {lost}} {
		hasEnded := false
		_, err := c.Restore(t.Context(), accidents, CommitOptions{Timeout: time.Second}, func() error {
			hasEnded = true
			return nil
		})
		if want := len(accidents) == 0; hasEnded != want || (err == nil) != want {
			t.Errorf("with %d accidents, the hold has ended: %t, and the error is %v", len(accidents), hasEnded, err)
		}
	}
}
