package transport

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/transport/minversion"
)

// verdict is a server's decision about a caller.
type verdict string

const (
	verdictOK           verdict = "ok"
	verdictWrongCluster verdict = "wrong-cluster" // the certificate is not of this cluster
	verdictClock        verdict = "clock"         // the certificate is not valid by the server's clock
	verdictNotMember    verdict = "not-member"    // removed, or never a member
	verdictBusy         verdict = "busy"          // too many joins at once
	verdictOlder        verdict = "older"         // the caller has an older incarnation of the cluster, and must yield
	verdictNewer        verdict = "newer"         // the caller has a newer incarnation, and the server must yield
	verdictTwin         verdict = "twin"          // another run of the caller's data directory is alive
	verdictPast         verdict = "past"          // another run of it was here afterwards
	verdictWentBack     verdict = "went-back"     // the caller's log is shorter than it once reported
	verdictHistory      verdict = "history"       // the log of one end went back
	verdictWait         verdict = "wait"          // the server still checks whether another run is alive

	// verdictTooOld is a sentence, because an older program prints up to 40 bytes of a verdict that it does not know.
	verdictTooOld verdict = "upgrade this node to " + minversion.Number + " or later"
)

// greeting is the server's first message after the handshake. It is a length of two bytes and JSON.
// If the verdict is OK, the protocol that ALPN chose follows. Otherwise nothing does.
type greeting struct {
	Verdict verdict        `json:"verdict"`
	Clock   int64          `json:"clock"`   // the server's, Unix nanoseconds
	Cluster string         `json:"cluster"` // the server's
	Node    cluster.NodeID `json:"node"`    // the server's
	// The newest log format that the server understands, and the active format of
	// the cluster, as far as the server knows.
	Knows  uint32 `json:"knows,omitempty"`
	Active uint32 `json:"active,omitempty"`
	// Instance is the run of the server. Other is the address of the caller's
	// other run.
	Instance Instance `json:"instance,omitzero"`
	Other    string   `json:"other,omitempty"`
	// Proof that the server's incarnation exists, see incarnation.go.
	Proof string `json:"proof,omitempty"`
	// Compares is set if the server's summary and answer follow, see Comparison.
	Compares bool `json:"compares,omitempty"`
	// Overrules is an incarnation whose nodes should return, see Arbiter.
	Overrules cluster.Incarnation `json:"overrules,omitempty"`
}

const maxGreeting = 1024

func writeGreeting(w io.Writer, g greeting) error {
	body, err := json.Marshal(g)
	if err != nil {
		return fmt.Errorf("greeting: %w", err)
	}
	return writeFrames(w, body)
}

func readGreeting(r io.Reader) (greeting, error) {
	body, err := readFrame(r, maxGreeting)
	if err != nil {
		return greeting{}, fmt.Errorf("greeting: %w", err)
	}
	var g greeting
	if err := json.Unmarshal(body, &g); err != nil {
		return greeting{}, fmt.Errorf("greeting: %w", err)
	}
	return g, nil
}

// refusesRun reports whether the server takes the caller for a copy or an older state.
func (g greeting) refusesRun() bool {
	return g.Verdict == verdictTwin || g.Verdict == verdictPast || g.Verdict == verdictWentBack
}

func (g greeting) clock() time.Time { return time.Unix(0, g.Clock) }

// ClusterAt returns the id of the cluster that the member at an address names. Nothing proves it.
func ClusterAt(ctx context.Context, addr string) (string, error) {
	c, g, err := shake(ctx, standbyTimeout, addr, "", clientConfig(protoJoin))
	if err != nil {
		return "", err
	}
	_ = c.Close() // the answer is complete
	return g.Cluster, nil
}
