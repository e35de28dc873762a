package leader

import (
	"context"
	"log/slog"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/raftstore/term"
)

// termGracePeriod is how long a new leader listens before it forgets a member.
const termGracePeriod = 3 * time.Second

// forgetLog is what Forgetter needs of the log.
type forgetLog interface {
	formatLog
	Barrier(ctx context.Context) error
	Forget(ctx context.Context, id cluster.NodeID) error
}

// Forgetter forgets members that have been dead for long, and keeps them from holding back the
// format of the log.
type Forgetter struct {
	Self        cluster.NodeID
	Log         forgetLog
	Silence     func(cluster.Member) time.Duration
	ForgetAfter func() time.Duration // as the settings say now
	Started     time.Time            // of this daemon
	Logger      *slog.Logger
}

// Run works until ctx ends.
func (f *Forgetter) Run(ctx context.Context) error {
	const failure = "cannot forget a dead member now"
	return term.Each(ctx, f.Self, f.Log, time.Now, whileLeading(termGracePeriod, f.step, f.Logger, slog.LevelDebug, failure))
}

// step decides twice, with a barrier in between, because a leader may not have applied its whole log.
func (f *Forgetter) step(ctx context.Context) error {
	if f.due() == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, term.CommitWithin)
	defer cancel()
	if err := f.Log.Barrier(ctx); err != nil {
		return err
	}
	if do := f.due(); do != nil {
		return do(ctx)
	}
	return nil
}

// due returns the next action, and nil if there is none.
func (f *Forgetter) due() func(context.Context) error {
	all := lists.Map(f.Log.Members(), func(m cluster.Member) Absence { return Absence{m, f.Silence(m)} })
	r := Retention{ForgetAfter: f.ForgetAfter(), Uptime: time.Since(f.Started)}
	if blockers := DeadFormatBlockers(all, machine.MaxFormat, r); len(blockers) > 0 {
		return func(ctx context.Context) error { return f.waive(ctx, blockers[0]) }
	}
	if next, ok := NextForgotten(all, r); ok && f.Log.Format() >= machine.UnattendedFormat {
		return func(ctx context.Context) error {
			err := f.Log.Forget(ctx, next.ID)
			if err == nil {
				f.Logger.Info("forgot a dead member; it can return with its data directory",
					"name", next.Name, "id", next.ID, "silent_for", next.Silence.Round(time.Second).String())
			}
			return err
		}
	}
	return nil
}

// waive records that a dead member understands the newest format. Older formats have no other way
// to get past it, except for a removal, which is final and revokes all tokens.
func (f *Forgetter) waive(ctx context.Context, m Absence) error {
	member := machine.FromMember(m.Member)
	member.Format = machine.MaxFormat
	err := commitAsLeader(ctx, f.Log, &pb.Command{Do: &pb.Command_PutMember{PutMember: &pb.PutMember{Member: member}}})
	if err == nil {
		f.Logger.Warn("the format of the log no longer waits for a dead member; upgrade that node before you start it again",
			"name", m.Name, "silent_for", m.Silence.Round(time.Second).String())
	}
	return err
}
