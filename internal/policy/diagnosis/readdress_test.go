package diagnosis

import "testing"

func TestAdviceOfAnotherNodeIsTypedHere(t *testing.T) {
	e := Elsewhere{Node: "gw2", DataDir: "/srv/my data"}
	const here = " --data-dir '/srv/my data'`"
	for message, want := range map[string]string{
		"see `gatesync held` on that node":                 "see `gatesync held --node gw2" + here,
		"`gatesync hold --end` there ends that":            "`gatesync hold --end --node gw2" + here + " ends that",
		"Run `gatesync restore --data-dir '/a b' x`.":      "Run `gatesync restore x --node gw2" + here + ".",
		"Run `gatesync held --node gw3 --data-dir /a`.":    "Run `gatesync held --node gw3" + here + ".",
		"`gatesync rollout --data-dir /a` says why":        "`gatesync rollout" + here + " says why",
		"Run `gatesync resync --data-dir /a`.":             "Run `gatesync resync --data-dir /a` on gw2.",
		"Run `gatesync restore-cluster f`.":                "Run `gatesync restore-cluster f` on gw2.",
		"On gw3, run `systemctl start gatesync`.":          "On gw3, run `systemctl start gatesync`.",
		"`gatesync doctor` on each member finds it, `ls`.": "`gatesync doctor` on each member finds it, `ls`.",
	} {
		if have := e.Text(message); have != want {
			t.Errorf("%s\nhave %s\nwant %s", message, have, want)
		}
	}
}
