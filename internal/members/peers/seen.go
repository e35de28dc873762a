package peers

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/transport"
)

// Seen writes seen.json. If that file is lost or damaged, the node works without its hints
// and writes it again.
type Seen struct {
	path   string
	logger *slog.Logger
	Last   datadir.SeenFile // as read at the start; never changed
	wake   await.Signal     // a member's run was replaced: to be kept at once
}

func OpenSeen(path string, logger *slog.Logger) *Seen {
	s := &Seen{path: path, logger: logger, wake: await.NewSignal()}
	var err error
	if s.Last, err = datadir.ReadSeen(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		logger.Warn("cannot read the stored state of the other members; this node learns it again", "file", path, "err", err)
	}
	return s
}

// Runs lists the members' runs that are remembered.
func (s *Seen) Runs() map[cluster.NodeID]transport.Known {
	out := map[cluster.NodeID]transport.Known{}
	for id, m := range s.Last.Members {
		if m.Run.Nonce != "" {
			out[id] = m.Run
		}
	}
	return out
}

// SaveSoon has the file written at once, instead of with the next look.
func (s *Seen) SaveSoon() { s.wake.Send() }

const (
	seenCheckInterval = time.Second
	seenWriteInterval = time.Minute
)

// Run writes seen.json once a minute, at the end, and when a member started again, was lost
// or came back. now returns what to write, and which members are alive.
func (s *Seen) Run(ctx context.Context, now func() (datadir.SeenFile, map[cluster.NodeID]bool)) error {
	written := time.Time{}
	var before map[cluster.NodeID]bool
	for {
		pulse.Busy(ctx, pulse.Short)
		f, alive := now()
		if !maps.Equal(alive, before) || time.Since(written) >= seenWriteInterval {
			s.write(f)
			before, written = alive, time.Now()
		}
		pulse.Idle(ctx)
		select {
		case <-ctx.Done():
			f, _ := now()
			s.write(f)
			return nil
		case <-s.wake:
			before = nil
		case <-periodic.Next(seenCheckInterval):
		}
	}
}

func (s *Seen) write(f datadir.SeenFile) {
	if err := datadir.WriteJSON(s.path, f); err != nil {
		s.logger.Warn("cannot store what this node knows about other members", "err", err)
	}
}
