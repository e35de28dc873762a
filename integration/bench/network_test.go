package main

import (
	"bytes"
	"io"
	"net/netip"
	"os"
	"slices"
	"testing"
	"time"
)

// sender is a device that is closed after its last packet.
type sender [][]byte

func (s *sender) Read(into []byte) (int, error) {
	if len(*s) == 0 {
		return 0, os.ErrClosed
	}
	n := copy(into, (*s)[0])
	*s = (*s)[1:]
	return n, nil
}

func packetTo(host, version byte, payload string) []byte {
	data := make([]byte, offloadHeader+16)
	data[offloadHeader] = version << 4
	return append(append(data, 10, 99, 0, host), payload...)
}

// carry returns what host 2 receives of some packets.
func carry(t *testing.T, l line, packets sender) []byte {
	t.Helper()
	var received bytes.Buffer
	n, inFlight := &network{line: l}, make(chan packet, len(packets))
	if err := n.accept(&packets, map[netip.Addr]io.Writer{netip.MustParseAddr("10.99.0.2"): &received}, inFlight); err != nil {
		t.Fatal(err)
	}
	if err := deliver(inFlight); err != nil {
		t.Fatal(err)
	}
	return received.Bytes()
}

func TestPacketsReachTheirHostLateAndInOrder(t *testing.T) {
	first, second, begun := packetTo(2, 4, "a"), packetTo(2, 4, "b"), time.Now()
	got := carry(t, line{roundTrip: 40 * time.Millisecond}, sender{first, packetTo(3, 4, "c"), packetTo(2, 6, "d"), {1}, second})
	if !bytes.Equal(got, slices.Concat(first, second)) {
		t.Errorf("received %q", got)
	}
	if took := time.Since(begun); took < 20*time.Millisecond {
		t.Errorf("half a round trip took %v", took)
	}
}

func TestALineLosesItsShareOfPackets(t *testing.T) {
	const count = 100_000
	p := packetTo(2, 4, "")
	if lost := count - len(carry(t, line{loss: 0.01}, slices.Repeat(sender{p}, count)))/len(p); lost < 750 || lost > 1250 {
		t.Errorf("%d of %d packets were lost", lost, count)
	}
}
