package control

import (
	"testing"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/artifact/wire"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/rules"
)

// addFile commits a new file on gw2, with the short rollout.
func (b *rolloutFixture) addFile(path manifest.Path, origin manifest.Origin) {
	b.seq++
	file := manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: int64(len(path)), Digest: manifest.DigestOf([]byte(path))}
	c := manifest.Changeset{
		ID: manifest.ChangesetID{Node: "n-2", Seq: b.seq}, Tree: "site", Origin: origin, Rollout: new(rules.ShortRules()),
		Changes:  []manifest.Change{{Path: path, New: file}},
		Receipts: []manifest.Receipt{{Node: "n-1", Store: "s-1"}, {Node: "n-2", Store: "s-2"}},
	}
	b.log.say(b.t, &pb.Command{Do: &pb.Command_Propose{Propose: proto.FromChangeset(c)}})
}

func TestACopyRightAfterTheFailureOfAReleaseStays(t *testing.T) {
	refusal := artifact.Item{Path: "shop.car", State: artifact.Refused, Revision: 1}
	for name, c := range map[string]struct {
		items  []artifact.Item
		failed string
	}{
		"a refusal":    {items: []artifact.Item{refusal}},
		"health fails": {failed: "it answers 500"},
	} {
		b := newRolloutFixture(t)
		b.addFile("shop.car", manifest.Origin{Kind: manifest.FromAPI})
		said := &pb.GatewayState{Placed: 1, Artifacts: wire.Encode(&artifact.Summary{Items: c.items})}
		b.says["n-2"] = []*pb.TreeState{{Name: "site", Applied: 1, Gateway: said, Failed: c.failed, Health: &pb.TreeHealth{Failed: c.failed}}}

		b.run(1)
		b.addFile("pay.car", manifest.Origin{})
		b.run(1)

		v, _ := b.log.View("site")
		hasRelease, hasCopy := v.Manifest.Entry("shop.car").IsLeaf(), v.Manifest.Entry("pay.car").IsLeaf()
		if hasRelease || !hasCopy {
			t.Errorf("%s: the tree has the release: %t, and the copy: %t", name, hasRelease, hasCopy)
		}
	}
}
