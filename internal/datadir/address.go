package datadir

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/platform"
)

// OwnAddress returns the address that other nodes dial. If the settings name none, it is
// the machine's first address that is not a loopback one, and guessed is true. bound is the
// address of the open port, or "" before the port is open.
func OwnAddress(cfg config.Config, bound string) (addr string, guessed bool, err error) {
	host, port, err := net.SplitHostPort(cfg.Address())
	if err != nil {
		return "", false, fmt.Errorf("listen address: %w", err)
	}
	if port == "0" && bound != "" {
		if _, port, err = net.SplitHostPort(bound); err != nil {
			return "", false, fmt.Errorf("listen address: %w", err)
		}
	}
	if ip := net.ParseIP(host); host != "" && (ip == nil || !ip.IsUnspecified()) {
		return net.JoinHostPort(host, port), false, nil
	}
	host, err = firstAddress()
	return net.JoinHostPort(host, port), true, err
}

// AddressToward is OwnAddress with a better guess. It keeps the address that the node announced last,
// if the machine still has it. Otherwise it takes the address from which the machine reaches one of the members.
func AddressToward(cfg config.Config, bound, last string, members []string) (addr string, guessed bool, err error) {
	addr, guessed, err = OwnAddress(cfg, bound)
	if err != nil || !guessed {
		return addr, guessed, err
	}
	_, port, _ := net.SplitHostPort(addr) // OwnAddress has joined it
	if host, _, err := net.SplitHostPort(last); err == nil && hasAddress(net.ParseIP(host)) {
		return net.JoinHostPort(host, port), true, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), routeTimeout)
	defer cancel()
	for _, member := range members {
		c, err := new(net.Dialer).DialContext(ctx, "udp", member) // chooses a route and sends nothing
		if err != nil {
			continue
		}
		local, ok := c.LocalAddr().(*net.UDPAddr)
		_ = c.Close()
		if ok && local.IP.IsGlobalUnicast() {
			return net.JoinHostPort(local.IP.String(), port), true, nil
		}
	}
	return addr, true, nil
}

// routeTimeout bounds the name lookups of AddressToward.
const routeTimeout = 2 * time.Second

// hasAddress reports whether this machine has an address that other machines can dial.
func hasAddress(ip net.IP) bool {
	all, err := net.InterfaceAddrs()
	return err == nil && ip.IsGlobalUnicast() && platform.HasIP(all, ip)
}

// firstAddress is this machine's first address that other machines can dial.
func firstAddress() (string, error) {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return "", fmt.Errorf("find this machine's address: %w", err)
	}
	found := ""
	for _, a := range all {
		ip, ok := a.(*net.IPNet)
		if !ok || !ip.IP.IsGlobalUnicast() {
			continue
		}
		if ip.IP.To4() != nil {
			return ip.IP.String(), nil
		}
		found = cmp.Or(found, ip.IP.String())
	}
	return cmp.Or(found, "127.0.0.1"), nil // on a machine without a network, the cluster has one node
}
