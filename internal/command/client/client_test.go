package client

import (
	"testing"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestStatusOfAnOlderDaemon(t *testing.T) {
	s, err := readStatus(&pb.StatusResponse{Json: []byte(`{"members": [{"error": "no answer in time"},
		{"error": "connection refused", "stuck": ["the data directory cannot be written"]}]}`)}, nil)
	if m := s.Members; err != nil || !m[0].TimedOut || m[0].Unwritable || m[1].TimedOut || !m[1].Unwritable {
		t.Errorf("got %+v, %v", m, err)
	}
}
