package transport

import (
	"bytes"
	"testing"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// The buffers are used again without being cleared. Nothing of one message may show in another.
func TestPiecesKeepTheirBytes(t *testing.T) {
	codec := newValidText()
	var sent, received []*wrapperspb.BytesValue
	const head = 4 // of a message of these sizes
	for i, size := range []int{maxPieceSize + 1, maxPieceSize, 256 << 10, minPieceSize + 1, minPieceSize, 100} {
		m := wrapperspb.Bytes(bytes.Repeat([]byte{byte(i + 1)}, size-head))
		want, _ := proto.Marshal(m)
		wire, err := codec.Marshal(m)
		if err != nil || !bytes.Equal(wire.Materialize(), want) {
			t.Fatalf("a message of %d bytes is not encoded as protobuf does it: %v", size, err)
		}
		wire.Free()
		got := new(wrapperspb.BytesValue)
		if err := codec.Unmarshal(mem.BufferSlice{mem.SliceBuffer(want[:50]), mem.SliceBuffer(want[50:])}, got); err != nil {
			t.Fatal(err)
		}
		sent, received = append(sent, m), append(received, got)
	}
	for i := range sent {
		if !proto.Equal(sent[i], received[i]) {
			t.Errorf("message %d has changed", i)
		}
	}
}
