package peers

import (
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func helloOfFleet(nodes int, age uint64) *pb.HelloRequest {
	req := &pb.HelloRequest{}
	for i := range nodes {
		id := manifest.DigestOf([]byte{byte(i), byte(i >> 8)}).String()
		req.Below = append(req.Below, &pb.NodeState{Id: id[:18], Store: id, AgeMs: age + uint64(i)})
	}
	return req
}

func TestHellosLeaveOutWhatIsUnchanged(t *testing.T) {
	var out, in helloCodec
	for _, nodes := range []int{0, 20, 2000, 20} { // 2,000 are more than a base holds
		for i := range 2 * hellosPerBase {
			want, got := helloOfFleet(nodes, uint64(37*i)), new(pb.HelloRequest)
			packed, err := out.pack(want)
			if err = errors.Join(err, in.unpack(packed, got)); err != nil || !proto.Equal(got, want) {
				t.Fatalf("hello %d of %d nodes differs: %v", i, nodes, err)
			}
			if nodes == 20 && i > 0 && proto.Size(packed) > proto.Size(want)/4 {
				t.Errorf("hello %d takes %d of %d bytes", i, proto.Size(packed), proto.Size(want))
			}
		}
	}
}

func TestHelloMayNameAFileInAnotherEncoding(t *testing.T) {
	var out, in helloCodec
	got := new(pb.NodeState)
	packed, err := out.pack(&pb.NodeState{Unready: "caf\xe9"})
	if err = errors.Join(err, in.unpack(packed, got)); err != nil || got.GetUnready() != `caf\xe9` {
		t.Errorf("%q, %v", got.GetUnready(), err)
	}
}

func FuzzPackedHello(f *testing.F) {
	var out helloCodec
	first, err := out.pack(helloOfFleet(3, 1))
	second, err2 := out.pack(helloOfFleet(3, 2))
	if err := errors.Join(err, err2); err != nil {
		f.Fatal(err)
	}
	f.Add(first.GetBlock(), second.GetBlock())
	f.Add(second.GetBlock(), []byte{0xff, 0xff, 0xff, 0xff, 0x0f})
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var in helloCodec
		for _, block := range [][]byte{first, second} {
			if err := in.unpack(&pb.PackedHello{Block: block, Base: true}, new(pb.HelloRequest)); err != nil && !errors.Is(err, errMalformedHello) {
				t.Fatal(err)
			}
		}
	})
}
