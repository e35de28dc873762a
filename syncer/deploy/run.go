package deploy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/backoff"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/manifest"
)

const (
	// pollInterval is how often the deadline and the lock of a deployment are checked.
	pollInterval = 100 * time.Millisecond
	// retryInterval is the pause before the tree is compared again. It grows to maxRetryInterval.
	retryInterval    = 250 * time.Millisecond
	maxRetryInterval = 5 * time.Second
	// attachTimeout is how long the command line has to take the lock.
	attachTimeout = 5 * time.Second
	// StopTimeout is how long a command has to end after SIGTERM.
	StopTimeout = 5 * time.Second
	// writerTimeout is how long a commit waits for open files, and an abort for the programs of the deployment.
	writerTimeout = StopTimeout + 2*time.Second
	// logTimeout is how long a daemon that has just started may need to read its log.
	logTimeout = 15 * time.Second
	// settleTimeout bounds one wait for the loop, and abortTimeout the wait of a caller for an abort.
	settleTimeout = 30 * time.Second
	abortTimeout  = time.Minute
)

const (
	whyTimeout   = "its timeout has passed"
	whyAbandoned = "`gatesync deploy` ended without a commit"
	whyStopped   = "the daemon stopped during the commit"
)

// PutBack describes the paths that an abort has put back.
type PutBack struct {
	Paths int
	// HasCopies is true if saved copies have some of their content. A deletion leaves no copy, nor does content that the history has.
	HasCopies bool
}

// Aftermath says what has happened to the tree of an aborted deployment.
func Aftermath(putBack PutBack, pending error) string {
	switch {
	case pending != nil:
		return fmt.Sprintf("the tree is not put back yet; the daemon keeps trying, and replicates nothing meanwhile: %v", pending)
	case putBack.Paths == 0:
		return "the tree is unchanged"
	}

	said := fmt.Sprintf("the tree was put back (%s)", text.Plural(putBack.Paths, "path"))
	if putBack.HasCopies {
		said += "; `gatesync conflicts` lists the changed content"
	}
	return said
}

// Run ends deployments that are committed, aborted, abandoned or over their time, until ctx ends.
// The supervisor calls it for each opening of the tree.
func (d *Deployer) Run(ctx context.Context) {
	for failures := 0; ; {
		err := d.changing.Acquire(ctx, 1)
		if err != nil {
			return
		}
		if r := d.gate().Deployment(); r != nil {
			err = d.advance(ctx, *r)
		}
		d.changing.Release(1)
		d.noteObstacle(ctx, err)
		var again <-chan time.Time
		switch {
		case err != nil:
			again = time.After(backoff.Delay(retryInterval, maxRetryInterval, failures))
			failures++
		case d.gate().Deployment() != nil:
			again, failures = time.After(pollInterval), 0
		}
		if !await.Next(ctx, d.wake, again) {
			return
		}
	}
}

func (d *Deployer) noteObstacle(ctx context.Context, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil && ctx.Err() == nil && (d.obstacle == nil || d.obstacle.Error() != err.Error()) {
		d.cfg.Logger.Warn("a deployment cannot end yet", "tree", d.cfg.Name, "err", err)
	}
	d.obstacle = err
}

// advance takes the next step of a deployment, if one is due.
func (d *Deployer) advance(ctx context.Context, r Record) error {
	switch r.Phase {
	case Open:
		return d.watch(ctx, r)
	case Committing:
		return d.findOutcome(ctx, r)
	case Committed:
		return d.finishCommit(ctx, r)
	}
	return d.finishAbort(ctx, r)
}

// watch aborts a deployment whose directory is gone, whose time is over, or whose programs have all ended.
func (d *Deployer) watch(ctx context.Context, r Record) error {
	if why := d.displaced(ctx, r); why != nil && ctx.Err() == nil {
		return d.startAbort(r, why.Error())
	}
	switch now := time.Now(); {
	case now.After(r.Deadline):
		return d.startAbort(r, whyTimeout)
	case !r.Attached:
	case InUse(d.cfg.LockFile):
		d.attachBy = time.Time{}
	case now.After(d.attachBy):
		return d.startAbort(r, whyAbandoned)
	}
	return d.watchEmpty(r)
}

// findOutcome continues a commit that was interrupted. It has succeeded if the log has all its changes.
func (d *Deployer) findOutcome(ctx context.Context, r Record) error {
	if !d.gate().CaughtUp() {
		return nil
	}
	found, err := d.read(ctx, &r)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil || len(found.changes) > 0:
		return d.startAbort(r, whyStopped)
	}
	r.Phase, r.Revision = Committed, found.upTo
	return d.gate().SaveDeployment(&r)
}

// finishCommit lets the loop continue once it has the revision. Before that, it would take the deployed files for edits.
func (d *Deployer) finishCommit(ctx context.Context, r Record) error {
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	if !d.tree().Sees(ctx, r.Revision) {
		return nil
	}
	return d.end(ctx, r)
}

// finishAbort puts the tree back. The hold stays until a comparison finds no change of the deployment.
func (d *Deployer) finishAbort(ctx context.Context, r Record) error {
	if err := d.stopWriters(ctx); err != nil {
		return err
	}
	if err := d.requireRoot(ctx, r, true); err != nil {
		return err
	}
	for first := true; ; first = false {
		base, _, err := d.views(ctx)
		if err != nil {
			return err
		}
		all, err := d.tree().Edits(ctx, base)
		if err != nil {
			return err
		}
		edits := ownEdits(all, r.Unread)
		switch {
		case len(edits) == 0:
			return d.end(ctx, r)
		case !first:
			name := string(edits[0].Path)
			if edits[0].Problem != "" {
				return fmt.Errorf("%s: %s", text.Path(name), edits[0].Problem)
			}
			return fmt.Errorf("%s still differs: `gatesync why %s` says why", text.Path(name), text.Quote(name))
		}
		var paths []manifest.Path
		for _, e := range edits {
			d.putBack[e.Path] = e
			paths = append(paths, e.Path)
		}
		settling, cancel := context.WithTimeout(ctx, settleTimeout)
		_ = d.tree().PutBack(settling, paths) // the next comparison shows what is left
		cancel()
	}
}

// stopWriters removes the lock file, which makes the command line stop its command, and waits for that.
func (d *Deployer) stopWriters(ctx context.Context) error {
	lock, err := os.Open(d.cfg.LockFile)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := atomicfile.Remove(d.cfg.LockFile); err != nil {
		return err
	}
	giveUp := time.Now().Add(writerTimeout)
	return await.Poll(ctx, pollInterval, func() bool { return !locked(lock) || !time.Now().Before(giveUp) })
}

// end releases the hold and lets the loop continue.
func (d *Deployer) end(ctx context.Context, r Record) error {
	err := errors.Join(atomicfile.Remove(d.cfg.LockFile), d.gate().SaveDeployment(nil))
	if d.gate().Deployment() != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	_ = d.tree().Resume(ctx) // the loop continues without this wait, too
	d.cfg.Logger.Info("a deployment has ended", "tree", d.cfg.Name, "id", r.ID, "committed", r.Phase == Committed)

	putBack := PutBack{Paths: len(d.putBack)}
	if putBack.Paths > 0 {
		putBack.HasCopies = d.tree().HasCopies(d.putBack)
	}

	d.mu.Lock()
	d.last = ending{r, putBack}
	d.mu.Unlock()
	clear(d.putBack)
	d.ended.Send()
	return nil
}
