package remote

import (
	"testing"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestOfferOfASecretIsNoRotation(t *testing.T) {
	for offer, want := range map[bool]string{true: "", false: "secret rotate"} {
		if got := describe(pb.Local_SetSecret_FullMethodName, &pb.PutSecret{OnlyFirst: offer}); got != want {
			t.Errorf("offer %v is recorded as %q", offer, got)
		}
	}
}
