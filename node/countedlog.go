package node

import (
	"context"
	"maps"
	"strings"
	"sync"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer"
)

// countedLog is the log that the syncers use. It counts the results of their changes for
// the metrics. It is safe for concurrent use.
type countedLog struct {
	syncer.Log

	mu     sync.Mutex
	counts map[string]uint64
}

// newCountedLog starts at zero for the results that always occur, so that
// their series exist.
func newCountedLog(log syncer.Log) *countedLog {
	return &countedLog{Log: log, counts: map[string]uint64{"committed": 0, "conflict": 0, "failed": 0}}
}

// Propose counts each change of a changeset.
func (c *countedLog) Propose(ctx context.Context, cs manifest.Changeset) (manifest.Result, error) {
	res, err := c.Log.Propose(ctx, cs)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		c.counts["failed"] += uint64(len(cs.Changes))
		return res, err
	}
	for _, r := range res.Refused {
		c.counts[strings.ReplaceAll(r.Reason.String(), " ", "_")]++
	}
	c.counts["committed"] += uint64(max(0, len(cs.Changes)-len(res.Refused)))
	return res, nil
}

// Totals returns a copy of the counts.
func (c *countedLog) Totals() map[string]uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.counts)
}
