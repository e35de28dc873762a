package platform

import (
	"context"
	"net"
)

// Network has the TCP ports and the Unix sockets of a machine.
type Network interface {
	Listen(network, address string) (net.Listener, error)
	Dial(ctx context.Context, network, address string) (net.Conn, error)
}

// Listen is net.Listen.
func (h Host) Listen(network, address string) (net.Listener, error) {
	if h.Network == nil {
		return net.Listen(network, address)
	}
	return h.Network.Listen(network, address)
}

// Dial is net.Dialer.DialContext.
func (h Host) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if h.Network == nil {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	return h.Network.Dial(ctx, network, address)
}
