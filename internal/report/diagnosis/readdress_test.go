package diagnosis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/base/remedy"
)

func TestAdviceOfAnotherNodeIsTypedHere(t *testing.T) {
	e := Elsewhere{Node: "gw2", DataDir: "/srv/my data"}
	const here = " --data-dir '/srv/my data'`"
	for message, want := range map[string]string{
		"see `gatesync held` on that node":                 "see `gatesync held --node gw2" + here,
		"Run `gatesync restore --data-dir '/a b' x`.":      "Run `gatesync restore x --node gw2" + here + ".",
		"Run `gatesync held --node gw3 --data-dir /a`.":    "Run `gatesync held --node gw3" + here + ".",
		"`gatesync rollout --data-dir /a` says why":        "`gatesync rollout" + here + " says why",
		"Run `gatesync resync --data-dir /a`.":             "Run `gatesync resync --data-dir /a` on gw2.",
		"gw3 hangs (`gatesync doctor` there says why)":     "gw3 hangs (`gatesync doctor` there says why)",
		"run `gatesync recover` on gw3: no quorum":         "run `gatesync recover` on gw3: no quorum",
		"Run `gatesync restore-cluster f`.":                "Run `gatesync restore-cluster f` on gw2.",
		"`gatesync doctor` on each member finds it, `ls`.": "`gatesync doctor` on each member finds it, `ls`.",
	} {
		if have := e.Text(message); have != want {
			t.Errorf("%s\nhave %s\nwant %s", message, have, want)
		}
	}
}

func TestRewordingAMessageKeepsItsCommand(t *testing.T) {
	wordings := []string{
		"see %s", "%s on failure says more", "%s on each failure says more", "%s on that node's console says more",
		"%s therefore helps", "On failure, run %s.", "On and off, it hangs.\nIf so, run %s.", "(%s)", "`ls` or %s",
	}
	e := Elsewhere{Node: "gw2", DataDir: "/d"}
	for r, want := range map[remedy.Remedy]string{
		remedy.At(remedy.Here, "gatesync held"):         "`gatesync held --node gw2 --data-dir /d`",
		remedy.At(remedy.Reporter, "gatesync retry"):    "`gatesync retry --node gw2 --data-dir /d`",
		remedy.At(remedy.Here, "gatesync revert 7"):     "`gatesync revert 7 --data-dir /d`",
		remedy.At(remedy.Reporter, "gatesync resync"):   "`gatesync resync` on gw2",
		remedy.At(remedy.EachMember, "gatesync doctor"): "`gatesync doctor` on each member",
		remedy.At(remedy.Mentioned, "gatesync status"):  "`gatesync status` there",
	} {
		for _, wording := range wordings {
			if have := e.Text(fmt.Sprintf(wording, r)); !strings.Contains(have, want) {
				t.Errorf("%q lacks %q", have, want)
			}
		}
	}
}

func TestACommandForAThirdNodeStays(t *testing.T) {
	e := Elsewhere{Node: "gw2"}
	f := Finding{Detail: "See `gatesync held`.", Command: RunDoctor, On: "gw3", Advice: "Then run `gatesync doctor`."}

	const advice = "Then run `gatesync doctor --node gw2`."
	if have, want := e.Explanation(f), lines("See `gatesync held --node gw2`.", "On gw3, run `gatesync doctor`.", advice); have != want {
		t.Errorf("have %q, want %q", have, want)
	}
	for _, sentence := range []string{Action(f), "Log in to gw3 and type `gatesync doctor` into its shell."} {
		if have := e.TextAfter(RemedyOf(f), sentence+" "+f.Advice); have != sentence+" "+advice {
			t.Errorf("have %q", have)
		}
	}
}

func TestAdviceForAnotherMachineDoesNotNameTheAskedNode(t *testing.T) {
	e := Elsewhere{Node: "gw2"}

	down := Down{Name: "gw3", Address: "10.0.0.3:7946"}.Finding()
	if have := e.Explanation(down); have != Explanation(down) || !strings.Contains(have, "`gatesync run`.") {
		t.Errorf("status says %q", have)
	}
	inDoctor := Action(down) + " " + down.Advice
	if have := e.TextAfter(RemedyOf(down), inDoctor); have != inDoctor {
		t.Errorf("doctor says %q", have)
	}
	if have := e.Explanation(pairNote(true)); !strings.HasSuffix(have, "--witness`.") {
		t.Errorf("the note of a pair says %q", have)
	}

	own := Finding{Command: StartDaemon, Advice: withoutService}
	if have := e.Explanation(own); !strings.HasSuffix(have, "`gatesync run` on gw2.") {
		t.Errorf("the asked node's own finding says %q", have)
	}
}
