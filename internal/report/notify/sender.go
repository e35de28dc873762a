package notify

import (
	"context"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/host/platform"
)

const (
	maxPollInterval = 5 * time.Second
	// pollTimeout bounds the polls of one round. It exceeds the time that a status waits for a hung mount.
	pollTimeout = 7 * time.Second
	// maxRetryInterval bounds the pause between two attempts to deliver.
	maxRetryInterval = time.Minute
	// maxFailures is after how many failed deliveries in a row another node takes over.
	maxFailures = 3
	// stopTimeout is how long a delivery may go on when the daemon stops. An interrupted one may arrive twice.
	stopTimeout = 500 * time.Millisecond
)

// claimTime returns how long a poll keeps other candidates from sending. It covers the slowest round.
func claimTime(interval time.Duration) time.Duration {
	return 2*interval + 2*pollTimeout + deliverTimeout
}

// sender is the state of Run.
type sender struct {
	*Notifier
	receiver string
	waiting  changes
	failures int
	retryAt  time.Time
	failed   map[string]attempts // by key
	refused  bool                // the last failure was due to the content
}

// Run sends notifications whenever this node is the sender, until ctx ends.
func (n *Notifier) Run(ctx context.Context) error {
	pulse.Idle(ctx) // every step has its own timeout
	work, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	context.AfterFunc(ctx, func() { time.AfterFunc(stopTimeout, cancel) })
	changed := await.NewSignal()
	defer periodic.InBackground(work, func(ctx context.Context) { n.keepSaved(ctx, changed) })()
	s := sender{Notifier: n}
	for {
		settings := n.cfg.Settings()
		interval := min(settings.After/3, maxPollInterval)
		s.round(work, settings, interval)
		changed.Send()
		if await.For(ctx, interval) != nil {
			return nil
		}
	}
}

// keepSaved saves the ledger beside the rounds, so that a disk that hangs does not stop them.
func (n *Notifier) keepSaved(ctx context.Context, changed await.Signal) {
	for ctx.Err() == nil {
		await.Next(ctx, changed, nil)
		n.save()
	}
}

// round polls the members, updates the ledger and delivers what is due, unless another node does that.
func (s *sender) round(ctx context.Context, settings Settings, interval time.Duration) {
	waiting := s.waiting
	s.waiting = nil // a finding has lasted only if every round has seen it
	v, self := s.stand(ctx, settings.Receiver)
	if self == nil {
		return
	}
	req := Request{From: *self, For: claimTime(interval)}
	replies := s.pollAll(ctx, v.Others, req)
	if slices.ContainsFunc(replies, func(r reply) bool { return r.Best.outranks(self) || r.Sending }) {
		return
	}
	seen := observe(v, replies)
	s.mu.Lock()
	if s.best().outranks(self) { // it has polled this node meanwhile
		s.mu.Unlock()
		return
	}
	s.waiting = s.ledger.advance(seen, waiting, settings.After, time.Now())
	events := s.ledger.unsent()
	due := s.isDue(events)
	s.sending = due
	s.mu.Unlock()
	if due {
		req.From = s.send(ctx, nextMessage(v, events, s.failed), interval)
		s.pollAll(ctx, v.Others, req)
	}
}

// stand updates whether this node is a candidate. It returns nil unless the node is the best one that it knows.
func (s *sender) stand(ctx context.Context, receiver string) (v View, self *Candidate) {
	if receiver != "" {
		v = s.cfg.View(ctx)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if receiver != s.receiver {
		s.receiver, s.failures, s.retryAt, s.failure, s.failedAt = receiver, 0, time.Time{}, "", 0
		clear(s.failed)
	}
	s.own = nil
	if receiver != "" && !v.Removed {
		s.own = &Candidate{ID: s.cfg.Self, Name: v.Name, FailedAt: s.failedAt, Failure: s.failure}
	}
	if s.best().outranks(s.own) {
		return v, nil
	}
	return v, s.own
}

// send delivers a message and records the result. It returns this node's rank after that.
func (s *sender) send(ctx context.Context, m Message, interval time.Duration) Candidate {
	err := deliver(platform.With(ctx, s.cfg.Host), s.receiver, m)
	if err != nil {
		s.cfg.Logger.Warn("a notification was not delivered, and will be retried", "err", err)
	} else {
		s.cfg.Logger.Info("notification sent", "findings", len(m.Findings))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sending = false
	if err == nil {
		s.ledger.markSent(m.Findings)
		s.failures, s.failure = 0, ""
	} else {
		s.recordFailure(m, err, interval)
	}
	s.own = &Candidate{ID: s.cfg.Self, Name: m.Sender, FailedAt: s.failedAt, Failure: s.failure}
	return *s.own
}

// reply is the result of polling one member.
type reply struct {
	Answer
	member   Member
	answered bool
}

// pollAll polls the live members at the same time.
func (n *Notifier) pollAll(ctx context.Context, members []Member, req Request) []reply {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	req.Digest = n.snapshot().digest()
	return await.All(members, func(m Member) reply {
		if !m.Alive {
			return reply{member: m}
		}
		a, err := n.poll(ctx, m, req)
		return reply{a, m, err == nil}
	})
}

// poll asks one member, and makes both ledgers equal.
func (n *Notifier) poll(ctx context.Context, m Member, req Request) (Answer, error) {
	a, err := n.cfg.Poll(ctx, m.ID, req)
	if err != nil || a.Digest == req.Digest {
		return a, err
	}
	n.mu.Lock()
	n.ledger.merge(a.Ledger, time.Now())
	n.mu.Unlock()
	req.Ledger = n.snapshot()
	if req.Digest = req.Ledger.digest(); req.Digest != a.Digest {
		_, _ = n.cfg.Poll(ctx, m.ID, req) // the next round tries again
	}
	return a, nil
}
