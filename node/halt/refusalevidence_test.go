package halt

import (
	"strings"
	"testing"
)

func TestWhoseWordOnThisNodeCounts(t *testing.T) {
	const long = leaderSearchTimeout
	for _, c := range []struct {
		w    refusalEvidence
		want string // part of the doubt
	}{
		{refusalEvidence{life: true, read: true, member: true}, ""},
		{refusalEvidence{life: true, read: true, member: true, removed: true}, ""}, // it was not committed
		{refusalEvidence{life: true, read: true, named: true, alone: long}, "not a member"},
		{refusalEvidence{life: true, named: true, alone: long}, ""},
		{refusalEvidence{life: true, named: true, alone: long - 1}, "reads its log first"},
		{refusalEvidence{life: true, alone: long}, "does not know it"},
		{refusalEvidence{life: true, named: true, removed: true, alone: long}, "was removed"},
		// Without a newer incarnation, the refusal says that this node is a copy or an old one.
		// That is believed at once, because a copy must not vote.
		{refusalEvidence{}, ""},
		{refusalEvidence{named: true, removed: true}, "was removed"},
		{refusalEvidence{read: true}, "not a member"},
	} {
		if got := c.w.doubt(); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v: %q, want %q", c.w, got, c.want)
		}
	}
}
