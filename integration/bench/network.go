package main

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net/netip"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// offloadHeader is the size of struct virtio_net_hdr, which precedes each packet of a device.
	offloadHeader = 10
	ipHeader      = 20
	maxPacket     = offloadHeader + 1<<16
	// maxInFlight is how many packets of one host can be on their way.
	maxInFlight = 1 << 15
)

// line describes the connection between any two hosts. Its bandwidth has no limit.
type line struct {
	roundTrip time.Duration
	loss      float64 // the share of packets that are lost, in each direction
}

// network carries packets between hosts. It delays them itself, because not every kernel has netem.
type network struct {
	line
	hosts    []*host
	carried  atomic.Int64 // bytes so far
	carriers errgroup.Group
}

// packet is on its way until it is due.
type packet struct {
	data []byte
	to   io.Writer
	due  time.Time
}

// newNetwork creates hosts and carries their packets until close. Segmentation offload saves
// processor time. A line with loss has none, because it would lose up to 44 packets at once.
func newNetwork(l line, count int) (*network, error) {
	n, devices := &network{line: l}, map[netip.Addr]io.Writer{}
	for i := range count {
		h, err := newHost(netip.AddrFrom4([4]byte{10, 99, 0, byte(i + 1)}), l.loss == 0)
		if err != nil {
			return nil, errors.Join(err, n.close())
		}
		n.hosts, devices[h.ip] = append(n.hosts, h), h.device
	}
	for _, h := range n.hosts {
		inFlight := make(chan packet, maxInFlight)
		n.carriers.Go(func() error { return n.accept(h.device, devices, inFlight) })
		n.carriers.Go(func() error { return deliver(inFlight) })
	}
	return n, nil
}

func (n *network) close() (err error) {
	for _, h := range n.hosts {
		err = errors.Join(err, h.close())
	}
	return errors.Join(err, n.carriers.Wait())
}

// accept puts the packets of one device on their way. It closes inFlight when the device is closed.
func (n *network) accept(from io.Reader, devices map[netip.Addr]io.Writer, inFlight chan<- packet) error {
	defer close(inFlight)
	buffer := make([]byte, maxPacket)
	for {
		size, err := from.Read(buffer)
		if err != nil {
			return unlessClosed(err)
		}
		to := devices[destination(buffer[:size])]
		if to == nil {
			continue
		}
		n.carried.Add(int64(size - offloadHeader))
		if rand.Float64() >= n.loss {
			inFlight <- packet{bytes.Clone(buffer[:size]), to, time.Now().Add(n.roundTrip / 2)}
		}
	}
}

// deliver writes each packet when it is due. After an error it discards the rest.
func deliver(inFlight <-chan packet) (err error) {
	for p := range inFlight {
		if err == nil {
			err = sleepUntil(p.due)
		}
		if err == nil {
			_, err = p.to.Write(p.data)
		}
	}
	return unlessClosed(err)
}

// sleepUntil is more exact than time.Sleep, which can be a millisecond late.
func sleepUntil(due time.Time) error {
	for left := time.Until(due); left > 0; left = time.Until(due) {
		pause := syscall.NsecToTimespec(int64(left))
		if err := syscall.Nanosleep(&pause, nil); err != nil && !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
	return nil
}

func unlessClosed(err error) error {
	if errors.Is(err, os.ErrClosed) {
		return nil
	}
	return err
}

// destination returns the receiver of an IPv4 packet, and the zero address for anything else.
func destination(data []byte) netip.Addr {
	if len(data) < offloadHeader+ipHeader || data[offloadHeader]>>4 != 4 {
		return netip.Addr{}
	}
	return netip.AddrFrom4([4]byte(data[offloadHeader+16:]))
}
