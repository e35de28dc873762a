package api

import (
	"testing"
	"time"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// A request above the limits still gets a token, with the limits as its values.
func TestTokenLimits(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		ttl, life time.Duration
		asked     uint32
		uses      uint32
	}{
		{time.Hour, time.Hour, 1, 1},
		{100 * 366 * 24 * time.Hour, 366 * 24 * time.Hour, 4_000_000_000, 1000},
	} {
		life, uses, err := tokenLimits(&pb.TokenRequest{TtlNs: int64(c.ttl), Uses: c.asked})
		if err != nil || life != c.life || uses != c.uses {
			t.Errorf("asked for %v and %d uses: got %v and %d, %v; want %v and %d", c.ttl, c.asked, life, uses, err, c.life, c.uses)
		}
	}
	for _, r := range []*pb.TokenRequest{{TtlNs: 0, Uses: 1}, {TtlNs: -1, Uses: 1}, {TtlNs: 1, Uses: 0}} {
		if _, _, err := tokenLimits(r); err == nil {
			t.Errorf("%v was accepted", r)
		}
	}
}
