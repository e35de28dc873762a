package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/systemd"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/node/offline"
	"github.com/gatesync/gatesync/transport/pair"
)

// This file lets `up` bring back a node that the cluster has removed.

const (
	// returnTimeout is how long a node that has left or was forgotten may need to return by itself.
	returnTimeout = 10 * time.Second
	// refusalTimeout is how long a daemon without a leader may need to learn that the members refuse it.
	refusalTimeout = 5 * time.Second
	// membershipInterval is the pause between two questions to the daemon.
	membershipInterval = 200 * time.Millisecond
)

var errOutside = errors.New("this node is no member, because the cluster has removed it")

const askForToken = "run `gatesync token` on a member, and the command that it prints on this machine"

// staysOutside reports whether the cluster refuses the running daemon. A node that reaches no member counts as one.
func (a *app) staysOutside(ctx context.Context) (refused bool) {
	for begun := time.Now(); ; {
		if s, err := a.daemonStatus(ctx); err == nil { // it does not answer while it returns
			refused = s.Node.Role == diagnosis.RoleRemoved
			if !refused && s.Quorum {
				return false
			}
		}

		timeout := refusalTimeout
		if refused {
			timeout = returnTimeout
		}
		if time.Since(begun) >= timeout || await.For(ctx, membershipInterval) != nil {
			return refused
		}
	}
}

// rejoinService joins the service's node as a new member. The service runs afterwards, also if the join fails.
func (a *app) rejoinService(ctx context.Context, f *upFlags, cfg config.Config) error {
	hasCredential := f.token != "" || !f.secret.IsZero()
	if !hasCredential || len(f.members) == 0 {
		return fmt.Errorf("%w: %s", errOutside, askForToken)
	}

	if _, err := systemd.Systemctl(ctx, "stop", systemd.Unit); err != nil {
		return err
	}
	refusal := a.keepDataOwner(func() error { return a.joinAgain(ctx, f, cfg) })

	if err := systemd.Restart(context.WithoutCancel(ctx)); err != nil {
		return errors.Join(refusal, err)
	}
	if refusal != nil {
		return fmt.Errorf("%w, and it cannot join again: %w\n%s", errOutside, refusal, askForToken)
	}
	return a.awaitDaemon(ctx)
}

// joinAgain asks the listed members to admit the stopped node. A script may repeat `up`, so the secret undoes no removal.
func (a *app) joinAgain(ctx context.Context, f *upFlags, cfg config.Config) (failures error) {
	o := offline.JoinOptions{Token: f.token, Again: true, Unattended: true, KeepMember: true, Adopt: f.adopt, Version: a.Version}
	was, _ := datadir.Dir(a.dataDir).ReadNode() // the join reports a failure
	isChosenObserver := was.Follower && !was.Standby
	o.Follower = f.observer || isChosenObserver
	if f.token == "" {
		o.Secret = f.secret
	}

	for _, o.Via = range f.members {
		made, err := offline.Join(pair.WithUnattended(ctx), cfg, o)
		if err == nil {
			f.joined = true
			a.printJoined(made)
			return nil
		}
		failures = errors.Join(failures, err)
	}
	return failures
}
