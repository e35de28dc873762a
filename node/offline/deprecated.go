package offline

import (
	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// RecoverClosed is Succession.Begin with a token and the incarnation of a takeover.
//
// Deprecated: Use Succession.Begin.
func RecoverClosed(cfg config.Config, keep *pb.PutToken, takeover cluster.Incarnation) (Recovered, error) {
	return Succession{Takeover: takeover, Token: keep}.Begin(cfg)
}
