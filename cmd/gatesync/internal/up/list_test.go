package up

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func TestANodeFindsItselfInTheList(t *testing.T) {
	dns := map[string][]string{
		"10.0.0.1": {"10.0.0.1"}, "alias": {"10.0.0.1"}, "debian": {"127.0.1.1"}, "gw1.other": {"10.0.0.9"},
		"group": {"10.0.0.1", "10.0.0.2"}, "others": {"10.0.0.2", "10.0.0.3"},
	}
	for _, c := range []struct{ machine, list, want string }{
		{"gw1", "gw0 10.0.0.1", "10.0.0.1:7946"},
		{"gw1", "gw1.other alias", "alias:7946"},
		{"gw1", "gw0 debian", "debian:7946"},
		{"gw1", "gw10 GW1", "GW1:7946"},
		{"gw1", "group", "10.0.0.1:7946"},
		{"gw1", "others", ""},
		{"gw1", "gw1.other gw2.other", ""},
		{"GW1.West.test", "gw1.east.test gw1.west.test.", "gw1.west.test.:7946"},
		{"gw1.west.test", "gw1.east.test gw2.east.test", ""},
		{"gw1.nodes.default.svc", "gw0.nodes gw1.nodes", "gw1.nodes:7946"},
	} {
		me := identity{name: "gw1", fullName: c.machine, everywhere: true, listens: []netip.AddrPort{netip.MustParseAddrPort("10.0.0.1:7946")}}
		var l list
		for host := range strings.FieldsSeq(c.list) {
			e := entry{address: host + ":7946", group: len(dns[host]) > 1}
			for _, ip := range dns[host] {
				e.ips = append(e.ips, netip.MustParseAddrPort(ip+":7946"))
			}
			l = append(l, e)
		}
		seats, got := l.seats(me), ""
		me.findByName(seats, "run")
		if i := slices.IndexFunc(seats, func(s seat) bool { return s.self }); i >= 0 {
			got = seats[i].address
		}
		if got != c.want {
			t.Errorf("%s in %q: %q, want %q", c.machine, c.list, got, c.want)
		}
	}
}

func TestAnotherNodeWithThisNameIsNotThisNode(t *testing.T) {
	seats := []seat{{address: "gw1:7946", presence: member}, {address: "gw2:7946"}}
	if (identity{name: "gw1"}).findByName(seats, "run"); seats[0].self {
		t.Error("the node took a member for itself")
	}
}

func TestDistinctName(t *testing.T) {
	list := []string{"gw1.east.test:1", "GW1.west.test:1", "gw2.east.test:1", "10.0.0.1:1"}
	for i, want := range []string{"gw1-east", "gw1-west", "gw2", "gw4"} {
		if got := distinctName(want[:3], list[i], list); got != want {
			t.Errorf("%s: %q, want %q", list[i], got, want)
		}
	}
}
