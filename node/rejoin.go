package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/backoff"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/node/offline"
	"github.com/gatesync/gatesync/transport"
	"github.com/gatesync/gatesync/transport/pair"
)

const (
	// rejoinInterval is how often a node in doubt checks whether the cluster still has it.
	rejoinInterval = 500 * time.Millisecond
	// removedTimeout is how long the members must refuse a node before it asks to join again. A node
	// that was only forgotten returns with its certificate in that time.
	removedTimeout = 4 * time.Second
	// leaderlessTimeout is the same for a node that only knows no leader.
	leaderlessTimeout = 15 * time.Second
	// maxRejoinDelay is the longest pause between two attempts with the same credential.
	maxRejoinDelay = time.Minute
)

// Credential is what a node shows to join: a token, or else the cluster's secret.
type Credential struct {
	Token  string
	Secret transport.Secret
}

// admittedError stops a node whose successor the cluster has admitted. It holds the join that
// Serve completes.
type admittedError struct{ join offline.JoinOptions }

func (e *admittedError) Error() string {
	return "the cluster no longer has this node, and " + e.join.Via + " has admitted it as a new member"
}

// rejoin asks to join as a new member while the cluster does not have this node: after restore-cluster,
// after a new CA, or with a new token after a removal. The cluster decides whether that is so. rejoin ends
// with an *admittedError, or with ctx.
func (n *membership) rejoin(ctx context.Context) error {
	var (
		inside   = time.Now() // when this node last seemed to be a member
		next     time.Time
		last     string // the token of the last attempt
		failures int
		barred   bool // an operator has removed this node, so only a new token can help
	)
	interval := rejoinInterval
	for pulse.Idle(ctx); await.For(ctx, periodic.UntilNext(interval)) == nil; {
		interval = rejoinInterval
		removed, timeout := n.members.SelfRemoved() || n.peers.Disowned(), leaderlessTimeout
		if removed {
			timeout = removedTimeout
		}
		if n.leaving.Departing() || !removed && n.log.Quorum() {
			inside, failures, next = time.Now(), 0, time.Time{}
			interval = periodic.Rest
			n.rejoinRefusal.Store(nil)
		}
		if time.Since(inside) < timeout {
			continue
		}
		credential, err := n.opts.Credential()
		if barred {
			credential.Secret = transport.Secret{}
		}
		if err == nil && credential == (Credential{}) || credential.Token == last && time.Now().Before(next) {
			continue
		}
		if err == nil {
			_, standby := n.record.Choice() // it is an observer only because Raft was full
			join := rejoinOptions(n.opts, credential)
			join.Follower, join.KeepMember = n.ownRole.Observes() && !standby, !n.distrusted()
			join.Via, err = firstToAdmit(joinAddresses(n.cfg, n.book, n.file.Address), func(via string) error {
				if err := n.lineage.MayJoinAt(ctx, via); err != nil {
					return err
				}
				join.Via = via
				return offline.Readmit(pair.WithUnattended(ctx), n.settings.current(), n.blobs.ID(), join)
			})
			if err == nil {
				return &admittedError{join}
			}
		}
		last, next = credential.Token, time.Now().Add(backoff.Delay(2*time.Second, maxRejoinDelay, failures))
		failures++
		if status.Code(err) == pair.StaysRemoved {
			barred = true
			n.rejoinRefusal.Store(nil)
			n.logger.Warn("this node was removed, and keeps its files", "err", err)
		} else if removed && ctx.Err() == nil { // otherwise the cluster probably has no quorum
			why := err.Error()
			n.rejoinRefusal.Store(&why)
			n.logger.Warn("this node is no member any more, and cannot join again yet; it keeps its files and retries", "err", err)
		}
	}
	return nil
}

// distrusted reports whether the members have another CA, so that this node cannot work with them
// even if they still list it.
func (n *membership) distrusted() bool {
	return slices.ContainsFunc(n.members.OtherIDs(), func(id cluster.NodeID) bool {
		h, _ := n.peers.Last(id)
		var wrong *transport.WrongClusterError
		return errors.As(h.Err, &wrong) && wrong.Theirs == wrong.Ours
	})
}

func rejoinOptions(o Options, c Credential) offline.JoinOptions {
	return offline.JoinOptions{Token: c.Token, Secret: c.Secret, Again: true, Unattended: true, Version: o.Version}
}

// joinAddresses lists where a node asks to join again: at the Raft members that it knew, then at its seeds.
func joinAddresses(cfg config.Config, book *peers.Book, own string) (addresses []string) {
	seated := lists.Filter(book.Members(), func(m cluster.Member) bool { return m.Role != cluster.Follower })
	addresses = lists.Map(seated, func(m cluster.Member) string { return m.Address })
	slices.Sort(addresses)
	addresses = lists.AppendNew(addresses, cfg.Seeds...)
	return slices.DeleteFunc(addresses, func(a string) bool { return a == own })
}

// firstToAdmit returns the first address for which ask succeeds. Otherwise it returns the first
// refusal, which says more than the error of a node that is down or has no quorum.
func firstToAdmit(addresses []string, ask func(via string) error) (string, error) {
	failure, refused := errors.New("no address of a member is known"), false
	for _, via := range addresses {
		err := ask(via)
		if err == nil {
			return via, nil
		}
		if status.Code(err) == pair.StaysRemoved {
			return "", err // the next member may have an older version, which would admit this node
		}

		code := status.Code(err)
		if !refused {
			failure, refused = err, code == codes.PermissionDenied || code == codes.FailedPrecondition
		}
	}
	return "", failure
}

// completeRejoin makes the data directory that of the new member, if the node has stopped for that.
// After a failure the former node runs again, and repeats the join.
func completeRejoin(ctx context.Context, cfg config.Config, o Options, stopped error) {
	if admitted, ok := errors.AsType[*admittedError](stopped); ok {
		if err := joinAgain(ctx, cfg, o, admitted.join); err != nil {
			loggerOf(o).Warn("cannot complete the join as a new member yet", "err", err)
		}
	}
}

// replaceBroken joins as a new member if a node cannot be opened because it has lost its log or
// its identity. It returns nil if the data directory has a new node, and otherwise the cause.
func replaceBroken(ctx context.Context, cfg config.Config, o Options, cause error) error {
	if o.Credential == nil || !errors.As(cause, new(*datadir.PartError)) {
		return cause
	}
	credential, err := o.Credential()
	if err != nil || credential == (Credential{}) {
		return errors.Join(cause, err)
	}
	join := rejoinOptions(o, credential)
	book := peers.OpenBook(datadir.Dir(cfg.DataDir).PeersPath(), loggerOf(o))
	own, _, _ := datadir.OwnAddress(cfg, "") // without it, one more address does not answer
	_, err = firstToAdmit(joinAddresses(cfg, book, own), func(via string) error {
		join.Via = via
		return joinAgain(ctx, cfg, o, join)
	})
	if err != nil {
		return fmt.Errorf("%w\nIt could not join as a new member either: %w", cause, err)
	}
	return nil
}

// joinAgain joins a stopped node's data directory as a new member. Of the former nodes' files it
// keeps those of the latest, so that the directory does not grow.
func joinAgain(ctx context.Context, cfg config.Config, o Options, join offline.JoinOptions) error {
	made, err := offline.Join(pair.WithUnattended(ctx), cfg, join)
	if err != nil {
		return err
	}
	loggerOf(o).Info("joined again as a new member, with the same trees", "id", made.Node, "name", made.Name)
	if err := datadir.Dir(cfg.DataDir).PruneRetired(); err != nil {
		loggerOf(o).Warn("cannot remove the files of earlier nodes", "err", err)
	}
	return nil
}

func loggerOf(o Options) *slog.Logger { return cmp.Or(o.Log, slog.New(slog.DiscardHandler)) }
