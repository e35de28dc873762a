package up

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/members/peers"
)

// resolveTimeout bounds the lookup of this machine's full name.
const resolveTimeout = 2 * time.Second

// entry is one HOST:PORT of the list, with the addresses that it stands for.
type entry struct {
	address string
	ips     []netip.AddrPort
	group   bool // it has stood for several machines
}

// list is the list of nodes that `up` was given.
type list []entry

// resolve looks up all names. A name that fails keeps its earlier addresses.
func (l list) resolve(ctx context.Context) {
	var wg sync.WaitGroup
	for i := range l {
		wg.Go(func() {
			if ips := peers.Resolve(ctx, l[i].address); len(ips) > 0 {
				l[i].ips, l[i].group = ips, l[i].group || len(ips) > 1
			}
		})
	}
	wg.Wait()
}

// seats returns the nodes of the list, and marks those that have an address of this node.
func (l list) seats(me identity) (seats []seat) {
	for _, e := range l {
		if !e.group {
			self := strings.EqualFold(e.address, me.advertise) || slices.ContainsFunc(e.ips, me.listensOn)
			seats = append(seats, seat{address: e.address, self: self, unresolved: len(e.ips) == 0})
			continue
		}
		for _, ip := range e.ips {
			seats = append(seats, seat{address: ip.String(), self: ip.String() == me.advertise || me.listensOn(ip), grouped: true})
		}
	}
	return seats
}

// identity has the names and addresses by which a list may refer to this node.
type identity struct {
	name, fullName string // of the node, and of its machine
	advertise      string
	listens        []netip.AddrPort
	everywhere     bool // it listens on all addresses, which includes every loopback address
}

// identify returns the identity of the node with these settings. The addresses of a machine can change while it boots.
func identify(ctx context.Context, cfg config.Config, fullName string) identity {
	me := identity{name: cfg.Name, fullName: fullName, advertise: cfg.Advertise}
	listen := cfg.Listen
	if strings.HasPrefix(listen, ":") {
		listen = "0.0.0.0" + listen
	}
	me.listens = peers.Resolve(ctx, listen)
	if me.everywhere = len(me.listens) == 1 && me.listens[0].Addr().IsUnspecified(); !me.everywhere {
		return me
	}
	all, _ := net.InterfaceAddrs() // without them, the list can still have the name
	for _, a := range all {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			me.listens = append(me.listens, netip.AddrPortFrom(prefix.Addr(), me.listens[0].Port()))
		}
	}
	return me
}

// machineName returns the full name of this machine, like `hostname -f`.
func machineName(ctx context.Context) string {
	name, err := platform.From(ctx).Hostname()
	if err != nil || strings.Contains(name, ".") {
		return name
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	if full, err := net.DefaultResolver.LookupCNAME(ctx, name); err == nil && within(name, full) {
		return full
	}
	return name
}

func (me identity) listensOn(ip netip.AddrPort) bool {
	return slices.Contains(me.listens, ip) || me.everywhere && ip.Addr().IsLoopback() && ip.Port() == me.listens[0].Port()
}

// isCalled reports whether the host of an address is this node's name, or its machine's full name with or without the last parts.
func (me identity) isCalled(address string) bool {
	host := hostOf(address)
	return strings.EqualFold(host, me.name) || within(host, me.fullName)
}

// findByName marks this node among seats that were asked, if none has its address. DNS may not know a new
// machine yet, or may return the address of a NAT. A name that fits several seats identifies none.
func (me identity) findByName(seats []seat, run string) {
	if slices.ContainsFunc(seats, func(s seat) bool { return s.self }) {
		return
	}
	var found []int
	for i, s := range seats {
		switch {
		case s.presence == waiting && s.answer.Run == run:
			if me.isCalled(s.address) || within(me.name, hostOf(s.address)) { // otherwise it may be a load balancer
				seats[i].self = true
				return
			}
		case s.presence != waiting && s.presence != member && me.isCalled(s.address):
			found = append(found, i)
		}
	}
	if len(found) == 1 {
		seats[found[0]].self = true
	}
}

// distinctName returns a default name for the node at own. If other hosts of the list begin with the same
// name, it has more parts, as in gw1-east and gw1-west. Otherwise one node could take the place of the other.
func distinctName(name, own string, addresses []string) string {
	parts := strings.Split(strings.ToLower(hostOf(own)), ".")
	if !strings.EqualFold(parts[0], name) {
		return name
	}
	for n := 1; n <= len(parts); n++ {
		shared := func(a string) bool { return a != own && within(strings.Join(parts[:n], "."), hostOf(a)) }
		if !slices.ContainsFunc(addresses, shared) {
			return strings.Join(append([]string{name}, parts[1:n]...), "-")
		}
	}
	return name
}

// within reports whether a name is a full name or its first parts, in any letter case.
func within(name, full string) bool {
	dotted := func(s string) string { return strings.ToLower(strings.TrimSuffix(s, ".")) + "." }
	return name != "" && strings.HasPrefix(dotted(full), dotted(name))
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address) // the command line has validated it
	return host
}

func listOfAddresses(addresses []string) list {
	return lists.Map(addresses, func(address string) entry { return entry{address: address} })
}

// memberAddresses returns the addresses at which a member of a cluster has answered.
func memberAddresses(seats []seat) []string {
	return lists.Collect(seats, func(s seat) (string, bool) { return s.address, s.presence == member })
}
