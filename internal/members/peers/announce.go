package peers

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/backoff"
	"github.com/gatesync/gatesync/internal/base/pulse"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// Announcer makes the log name the present name, address, key, blob store and newest known
// format of this node. It works on one goroutine.
type Announcer struct {
	Self   cluster.Member // the present facts
	Log    announcerLog
	Logger *slog.Logger
}

// announcerLog has the methods of the log that an Announcer uses.
type announcerLog interface {
	Members() []cluster.Member
	Format() uint32
	Watch() (ch <-chan struct{}, stop func())
	Do(ctx context.Context, cmd *pb.Command) (*pb.Outcome, error)
}

const (
	// firstAnnounceDelay is the pause after a failure: mostly there is no quorum yet.
	firstAnnounceDelay = time.Second
	// maxAnnounceDelay is the longest pause after a refusal, up to which pauses double: each
	// attempt is an entry of the log.
	maxAnnounceDelay = 5 * time.Minute
)

// Run compares the facts after each change of the log, and proposes them if they differ.
// After a failure it pauses even if the log changes, because each refusal changes the log,
// too.
func (a *Announcer) Run(ctx context.Context) error {
	ch, stop := a.Log.Watch()
	defer stop()
	refusals := 0
	for {
		news, again := ch, (<-chan time.Time)(nil)
		pulse.Busy(ctx, pulse.Short)
		switch err := a.announce(ctx); {
		case err == nil:
			refusals = 0
		case errors.As(err, new(*machine.OutcomeError)):
			a.Logger.Warn("the cluster refuses the name, address or version that this node announces", "err", err)
			news, again = nil, time.After(backoff.Delay(firstAnnounceDelay, maxAnnounceDelay, refusals))
			refusals++
		default:
			a.Logger.Debug("cannot announce this node yet", "err", err)
			news, again = nil, time.After(firstAnnounceDelay)
		}
		pulse.Idle(ctx)
		if !await.Next(ctx, news, again) {
			return nil
		}
	}
}

// differs returns the announcement that is needed. It returns false while the log does not
// know this node, because the log may still be behind, or may have removed the node.
func (a *Announcer) differs() (cluster.Member, bool) {
	m, member := cluster.Find(a.Log.Members(), a.Self.ID)
	want := a.Self
	want.Joined, want.Wish = m.Joined, m.Wish
	want.Epoch = max(want.Epoch, m.Epoch)
	moved := m.Name != want.Name || m.Address != want.Address
	changed := m.Store != want.Store || m.Witness != want.Witness || max(m.Format, machine.Format) != want.Format
	lacksKey := m.Key == "" && want.Key != "" && a.Log.Format() >= machine.MemberKeysFormat
	return want, member && (moved || changed || lacksKey)
}

func (a *Announcer) announce(ctx context.Context) error {
	m, differs := a.differs()
	if !differs {
		return nil
	}
	put := &pb.PutMember{Member: machine.FromMember(m)}
	err := machine.Commit(ctx, a.Log, 5*time.Second, &pb.Command{Do: &pb.Command_PutMember{PutMember: put}})
	if err == nil {
		a.Logger.Info("announced", "name", m.Name, "address", m.Address)
	}
	return err
}
