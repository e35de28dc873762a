package transport

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// A file's name may be in any encoding, and errors quote it. The message that
// carries such an error has to arrive.
func TestTextsThatAreNotUTF8Arrive(t *testing.T) {
	codec := newValidText()
	for _, c := range []struct{ sent, want proto.Message }{
		{&pb.Outcome{Message: "read caf\xe9.xml: denied"}, &pb.Outcome{Message: `read caf\xe9.xml: denied`}},
		{&pb.Outcome{Message: "Straße"}, &pb.Outcome{Message: "Straße"}},
		{
			&structpb.ListValue{Values: []*structpb.Value{structpb.NewStringValue("\xff"), structpb.NewStringValue("a")}},
			&structpb.ListValue{Values: []*structpb.Value{structpb.NewStringValue(`\xff`), structpb.NewStringValue("a")}},
		},
		{
			&structpb.Struct{Fields: map[string]*structpb.Value{"k\xe9": structpb.NewStringValue("v\xe9")}},
			&structpb.Struct{Fields: map[string]*structpb.Value{`k\xe9`: structpb.NewStringValue(`v\xe9`)}},
		},
	} {
		before := proto.Clone(c.sent)
		data, err := codec.Marshal(c.sent)
		if err != nil {
			t.Fatal(err)
		}
		got := c.want.ProtoReflect().New().Interface()
		if err := codec.Unmarshal(data, got); err != nil {
			t.Fatal(err)
		}
		if !proto.Equal(got, c.want) {
			t.Errorf("got %v, want %v", got, c.want)
		}
		if !proto.Equal(before, c.sent) {
			t.Errorf("the sender's message was changed: %v", c.sent)
		}
	}
}
