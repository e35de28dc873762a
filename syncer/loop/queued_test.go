package loop

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestOnlyAnAcceptedEditEndsTheWaitForItsBase(t *testing.T) {
	const list = "bans.conf"
	for _, accepted := range []bool{true, false} {
		b := withFolder(2)
		b.run(Hinted{Paths: []manifest.Path{list}})
		base := b.view.Revision

		b.text = map[manifest.Path]string{list: "one more"}
		b.loop.Handle(b.now, Hinted{Paths: []manifest.Path{list}})
		answer := Proposed{Result: manifest.Result{Revision: base + 1}}
		for _, effect := range b.loop.Handle(b.now, Looked{Observations: []Observation{b.look(list)}}) {
			if proposal, is := effect.(Propose); is {
				answer.Batch = proposal.Batch
			}
		}
		if !accepted {
			answer.Result.Refused = []manifest.Refusal{{Path: list, Reason: manifest.Conflict}}
		}

		// The base is still pending, as after a regroup, and the view stays before the edit.
		b.loop.markRemoteChange(list, base)
		b.loop.Handle(b.now, answer)
		if followed := b.loop.works.counted().followed(base); (followed == base) != accepted {
			t.Errorf("accepted: %v; the disk has followed revision %d of %d", accepted, followed, base)
		}
	}
}
