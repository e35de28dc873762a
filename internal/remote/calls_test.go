package remote

import (
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestEveryCallHasARow(t *testing.T) {
	var methods []string
	for _, service := range []grpc.ServiceDesc{pb.Local_ServiceDesc, pb.Page_ServiceDesc, pb.Notify_ServiceDesc} {
		for _, m := range service.Methods {
			methods = append(methods, "/"+service.ServiceName+"/"+m.MethodName)
		}
		for _, s := range service.Streams {
			methods = append(methods, "/"+service.ServiceName+"/"+s.StreamName)
		}
	}
	table := newCallTable()
	for _, method := range methods {
		row, ok := table[method]
		if !ok {
			t.Errorf("%s has no row: decide whether members may call it, and whether it is an action", method)
		}
		req, _, err := emptyMessages(method)
		if err != nil {
			t.Fatal(err)
		}
		table.describe(method, req) // this panics if the row has the function of another call
		if row.refusal != nil {
			row.refusal(req)
		}
	}
	if len(table) != len(methods) {
		t.Errorf("%d rows for %d calls", len(table), len(methods))
	}
}

func TestAMemberAsksOnlyForTheRulesOfOneNode(t *testing.T) {
	for onlySelf, want := range map[bool]codes.Code{true: codes.OK, false: codes.PermissionDenied} {
		req, err := proto.Marshal(&pb.RulesRequest{Ask: &pb.ReportRulesRequest{}, OnlySelf: onlySelf})
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := newCallTable().admit(&pb.RemoteCall{Method: pb.Local_Rules_FullMethodName, Request: req}); status.Code(err) != want {
			t.Errorf("only_self=%t: %v, want %s", onlySelf, err, want)
		}
	}
}
