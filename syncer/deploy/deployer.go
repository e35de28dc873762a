package deploy

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/operation"
)

// Gate decides which revisions a tree takes. *release.Gate implements it.
type Gate interface {
	// BeginDeployment holds the tree at the revision that it returns, and suspends its hooks.
	BeginDeployment(context.Context, Record) (manifest.Revision, error)
	// Deployment returns the saved record, or nil.
	Deployment() *Record
	// SaveDeployment replaces the record. nil ends the hold.
	SaveDeployment(*Record) error
	// DeploymentViews returns the tree as the hold has it, and the newest one. It reports false until the log has them.
	DeploymentViews() (base, newest manifest.View, ok bool)
	CaughtUp() bool
}

// Tree is the directory of a deployment. *syncer.Syncer implements it.
type Tree interface {
	// Deployable returns why the tree cannot have a deployment, or nil. unread lists its busy and unreadable paths.
	Deployable(context.Context) (unread []manifest.Path, err error)
	WaitPlaced(context.Context, manifest.Revision) error
	// Pause stops the loop from reading and writing the directory. It does not block.
	Pause()
	// Sees reports whether the loop has been given a revision.
	Sees(context.Context, manifest.Revision) bool
	// Resume ends the pause, and waits until the loop has compared the disk with the log.
	Resume(context.Context) error
	// PutBack ends the pause, and waits until the paths have their committed entries. Their content is saved as conflicts.
	PutBack(ctx context.Context, changed []manifest.Path) error
	// HasCopies reports whether PutBack has left a saved copy for one of these edits.
	HasCopies(edits map[manifest.Path]Edit) bool
	// RequireRoot returns an error if the root is lost. With adopt, another directory at its path becomes
	// the root. With create, a missing one is made.
	RequireRoot(ctx context.Context, adopt, create bool) error
	// Edits lists where the disk differs from base. It copies the content into the blob store.
	Edits(ctx context.Context, base manifest.View) ([]Edit, error)
}

// Opening is the tree as it was opened last. Its loop is paused if it has a deployment.
type Opening struct {
	Path  string
	Mount *vfs.Gate // for calls into Path
	Gate  Gate
	Tree  Tree
}

// Owner is the supervisor of the tree. The Opening stays the same during an admitted operation, and during a call of Run.
type Owner interface {
	operation.Admitter
	Opening() Opening
	// Generation returns the generation of the tree's directory. With an error, that is not stored yet.
	Generation() (uint64, error)
	// SharedWith names the other nodes that have the directory. It returns "" for none.
	SharedWith(context.Context) string
}

// Config holds the settings and dependencies of a Deployer.
type Config struct {
	Name     string // of the tree
	LockFile string
	Owner    Owner
	Logger   *slog.Logger
}

// Deployer runs the deployments of one tree, one at a time.
type Deployer struct {
	cfg      Config
	changing *semaphore.Weighted // held by the one goroutine that changes the deployment
	wake     await.Signal
	ended    await.Broadcast

	// These belong to the goroutine that holds the semaphore.
	attachBy time.Time // until then the command line may not have taken the lock yet
	begun    string    // the id of the last deployment that this process has opened
	watched  string    // the id of the last one whose directory it has seen
	putBack  map[manifest.Path]Edit

	mu       sync.Mutex
	last     ending
	obstacle error // why the deployment has not ended yet
}

// ending is how the last deployment of this run has ended.
type ending struct {
	Record
	putBack PutBack
}

// New returns a Deployer.
func New(cfg Config) *Deployer {
	return &Deployer{cfg: cfg, changing: semaphore.NewWeighted(1), wake: await.NewSignal(), putBack: map[manifest.Path]Edit{}}
}

func (d *Deployer) gate() Gate { return d.cfg.Owner.Opening().Gate }
func (d *Deployer) tree() Tree { return d.cfg.Owner.Opening().Tree }

// ErrNone means that the tree has no deployment that is open.
var ErrNone = errors.New("no deployment is open")

// admit waits for the supervisor, and then for other goroutines that change the deployment.
func (d *Deployer) admit(ctx context.Context, k operation.Kind) (_ context.Context, done func(), err error) {
	ctx, end, err := d.cfg.Owner.Admit(ctx, k)
	if err != nil {
		return nil, nil, err
	}
	if err := d.changing.Acquire(ctx, 1); err != nil {
		end()
		return nil, nil, operation.Explain(ctx, err)
	}
	return ctx, func() { d.changing.Release(1); end() }, nil
}

// Options describe a new deployment.
type Options struct {
	Message, Author string
	Timeout         time.Duration
	Attached        bool
}

// Begin opens a deployment, and returns it with the revision that the tree has. It calls catchUp
// first, which commits earlier edits and brings the tree up to date.
func (d *Deployer) Begin(ctx context.Context, o Options, catchUp func(context.Context) error) (_ Record, _ manifest.Revision, err error) {
	if r := d.gate().Deployment(); r != nil && r.Phase != Open { // it ends by itself
		ending, cancel := context.WithTimeout(ctx, writerTimeout)
		_, _ = d.awaitEnd(ending, r.ID) // otherwise the supervisor refuses
		cancel()
	}
	ctx, done, err := d.admit(ctx, operation.Begin)
	if r := d.gate().Deployment(); err != nil && r != nil {
		err = fmt.Errorf("%s (%s, by %s, until %s): wait for it, or end it with `gatesync deploy abort`",
			r.Describe(), r.ID, cmp.Or(r.Author, "an unknown user"), r.Deadline.Local().Format(time.DateTime))
	}
	if err != nil {
		return Record{}, 0, err
	}
	defer done()
	defer func() { err = operation.Explain(ctx, err) }()
	if _, err := d.tree().Deployable(ctx); err != nil {
		return Record{}, 0, err
	}
	if err := catchUp(ctx); err != nil {
		return Record{}, 0, err
	}
	r := Record{ID: "d-" + strings.ToLower(rand.Text()[:10]), Phase: Open, Message: o.Message, Author: o.Author, Attached: o.Attached}
	if r.Unread, err = d.tree().Deployable(ctx); err != nil {
		return Record{}, 0, err
	}
	if r.Generation, err = d.cfg.Owner.Generation(); err != nil {
		return Record{}, 0, err
	}
	if r.Device, err = d.device(); err != nil {
		return Record{}, 0, fmt.Errorf("look at the tree's directory: %w", err)
	}
	r.Deadline = time.Now().Add(o.Timeout)
	base, err := d.open(ctx, r)
	return r, base, err
}

// open holds and pauses the tree.
func (d *Deployer) open(ctx context.Context, r Record) (manifest.Revision, error) {
	if r.Attached {
		if err := atomicfile.Remove(d.cfg.LockFile); err != nil { // a process of an earlier deployment may hold it
			return 0, err
		}
		if err := os.WriteFile(d.cfg.LockFile, nil, 0o600); err != nil {
			return 0, err
		}
	}
	base, err := d.gate().BeginDeployment(ctx, r)
	if err == nil {
		err = d.tree().WaitPlaced(ctx, base)
	}
	if err != nil {
		return 0, errors.Join(err, d.gate().SaveDeployment(nil), atomicfile.Remove(d.cfg.LockFile))
	}
	d.tree().Pause()
	d.begun, d.attachBy = r.ID, time.Now().Add(attachTimeout)
	d.wake.Send()
	d.cfg.Logger.Info("a deployment has begun", "tree", d.cfg.Name, "id", r.ID, "author", r.Author, "revision", base)
	return base, nil
}

// Proposer commits changes as one revision. After cluster.ErrNotCommitted nothing was committed.
type Proposer func(context.Context, Record, []manifest.Change) (manifest.Result, error)

// AbortedError means that a deployment was not committed as far as this node knows.
type AbortedError struct {
	Cause   error
	PutBack PutBack
	Pending error // why the tree is not put back yet, or nil
}

func (e *AbortedError) Error() string {
	return fmt.Sprintf("%v\n%s", e.Cause, Aftermath(e.PutBack, e.Pending))
}

func (e *AbortedError) Unwrap() error { return e.Cause }

// Commit proposes the changes of the open deployment, and waits until the tree continues. If id is not empty, it must be
// that of the deployment. If the changes are not committed, the tree is put back, and the error is an *AbortedError.
// Only ErrEmpty leaves the deployment open.
func (d *Deployer) Commit(ctx context.Context, id string, review Review, propose Proposer) (Outcome, error) {
	if r := d.gate().Deployment(); r != nil && r.Phase == Aborting { // Run holds the semaphore for most of that phase
		return Outcome{}, aborted(*r)
	}
	admitted, done, err := d.admit(ctx, operation.Finish)
	if err != nil {
		return Outcome{}, err
	}
	r, err := d.committable(id)
	if err != nil {
		done()
		return Outcome{}, err
	}
	res, err := d.commit(admitted, r, review, propose)
	if errors.Is(err, ErrEmpty) {
		done()
		return Outcome{}, err
	}
	if err != nil {
		err = errors.Join(err, d.startAbort(r, err.Error()))
	}
	done()
	d.wake.Send()
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, settleTimeout) // a check or a rollout may keep the revision from the tree
		defer cancel()
		if _, err := d.awaitEnd(ctx, r.ID); err != nil {
			d.cfg.Logger.Warn("a deployment is committed, and the tree does not continue yet", "tree", d.cfg.Name, "err", err)
		}
		return res, nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout) // the time for the commit may be over
	defer cancel()
	end, pending := d.awaitEnd(ctx, r.ID)
	return Outcome{}, &AbortedError{Cause: err, PutBack: end.putBack, Pending: pending}
}

// committable returns the deployment that a caller may commit.
func (d *Deployer) committable(id string) (Record, error) {
	r := d.gate().Deployment()
	switch {
	case r == nil || id != "" && id != r.ID:
		return Record{}, d.none(id)
	case r.Phase == Aborting:
		return Record{}, aborted(*r)
	case r.Phase != Open:
		return Record{}, fmt.Errorf("%w: %s", ErrNone, r.Describe())
	case time.Now().After(r.Deadline):
		return Record{}, fmt.Errorf("%w: %s was aborted: %s", ErrNone, r.ID, whyTimeout)
	case r.Attached && id == "":
		return Record{}, fmt.Errorf("deployment %s belongs to a running `gatesync deploy -- COMMAND`, which commits it", r.ID)
	}
	return *r, nil
}

func aborted(r Record) error { return fmt.Errorf("%w: %s was aborted: %s", ErrNone, r.ID, r.Why) }

// none returns ErrNone with what is known about the last deployment.
func (d *Deployer) none(id string) error {
	switch last := d.lastEnding(); {
	case id != "" && id != last.ID:
		return fmt.Errorf("%w with the id %q: it may have timed out", ErrNone, id)
	case last.ID == "":
		return fmt.Errorf("%w: it may have timed out; `gatesync deploy begin` opens one", ErrNone)
	case last.Phase == Aborting:
		return aborted(last.Record)
	default:
		return fmt.Errorf("%w: %s is committed already", ErrNone, last.ID)
	}
}

// commit takes an open deployment to the phase Committed.
func (d *Deployer) commit(ctx context.Context, r Record, review Review, propose Proposer) (res Outcome, err error) {
	res.read, err = d.read(ctx, &r)
	changes := res.read.changes
	if err == nil {
		err = review.check(res.read.base.Manifest, changes)
	}
	if errors.Is(err, ErrEmpty) { // the reading may have adopted another directory
		err = cmp.Or(d.gate().SaveDeployment(&r), err)
	}
	if err != nil {
		return res, fmt.Errorf("nothing was committed: %w", operation.Explain(ctx, err))
	}
	if len(changes) > 0 {
		r.Phase = Committing
		if err := d.gate().SaveDeployment(&r); err != nil {
			return res, fmt.Errorf("nothing was committed: %w", err)
		}
		switch res.Result, err = propose(ctx, r, changes); {
		case errors.Is(err, cluster.ErrNotCommitted):
			return res, cluster.NotCommitted(operation.Explain(ctx, err))
		case err != nil:
			return res, fmt.Errorf("it is not known whether this was committed; check with `gatesync log --limit 1`: %w",
				operation.Explain(ctx, err))
		case len(res.Refused) > 0:
			return res, fmt.Errorf("nothing was committed: %w", refusal(res.Refused))
		}
	}
	r.Phase, r.Revision = Committed, max(res.read.upTo, res.Revision, res.AsOf)
	if err := d.gate().SaveDeployment(&r); err != nil && len(changes) == 0 { // otherwise Run finds the changes in the log
		return res, err
	}
	return res, nil
}

// read compares the deployment on the disk with the log.
func (d *Deployer) read(ctx context.Context, r *Record) (found reading, err error) {
	if err := d.requireOwnRoot(ctx, r); err != nil {
		return found, err
	}
	for giveUp := time.Now().Add(writerTimeout); ; {
		base, _, err := d.views(ctx)
		if err != nil {
			return found, err
		}
		all, err := d.tree().Edits(ctx, base)
		if err != nil {
			return found, err
		}
		if err := d.checkRead(ctx, *r, all, base); err != nil {
			return found, err
		}
		edits := withNeeded(ownEdits(all, r.Unread), all, base.Manifest)
		if !slices.ContainsFunc(edits, func(e Edit) bool { return e.Busy }) || time.Now().After(giveUp) {
			found = reading{base: base, edits: edits}
			_, newest, err := d.views(ctx)
			if err != nil || len(edits) == 0 {
				return found, err
			}
			found.upTo = newest.Revision
			found.changes, err = plan(edits, base.Manifest, newest.Manifest)
			return found, err
		}
		if err := await.For(ctx, retryInterval); err != nil {
			return found, err
		}
	}
}

// views waits until the log has the revision at which the deployment began.
func (d *Deployer) views(ctx context.Context) (base, newest manifest.View, err error) {
	err = await.PollWithin(ctx, logTimeout, pollInterval, func(context.Context) (ok bool) {
		base, newest, ok = d.gate().DeploymentViews()
		return ok
	})
	if err != nil {
		err = errors.New("this node's log does not have the revision at which the deployment began")
	}
	return base, newest, err
}

// Abort puts the tree back, and describes the paths that it has changed for that. If id is
// not empty, it must be that of the deployment.
func (d *Deployer) Abort(ctx context.Context, id, why string) (PutBack, error) {
	r := d.gate().Deployment()
	if r != nil && r.Phase != Aborting { // Run holds the semaphore for most of that phase
		_, done, err := d.admit(ctx, operation.Finish)
		if err != nil {
			return PutBack{}, err
		}
		if r = d.gate().Deployment(); r != nil && r.Phase == Open && (id == "" || id == r.ID) {
			err = d.startAbort(*r, why)
			r = d.gate().Deployment()
		}
		done()
		if err != nil {
			return PutBack{}, err
		}
	}
	switch {
	case r == nil || id != "" && id != r.ID:
		if end := d.lastEnding(); id != "" && end.ID == id && end.Phase == Aborting {
			return end.putBack, nil
		}
		return PutBack{}, d.none(id)
	case r.Phase != Aborting:
		return PutBack{}, fmt.Errorf("it is too late to abort, because %s", r.Describe())
	}
	ctx, cancel := context.WithTimeout(ctx, abortTimeout)
	defer cancel()
	end, err := d.awaitEnd(ctx, r.ID)
	if err != nil {
		return PutBack{}, errors.New(Aftermath(PutBack{}, err))
	}
	return end.putBack, nil
}

func (d *Deployer) startAbort(r Record, why string) error {
	r.Phase, r.Why = Aborting, why
	d.cfg.Logger.Warn("a deployment is aborted, so the tree is put back", "tree", d.cfg.Name, "id", r.ID, "why", why)
	defer d.wake.Send()
	return d.gate().SaveDeployment(&r)
}

func (d *Deployer) lastEnding() ending {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.last
}

// awaitEnd waits for the end of a deployment. If ctx ends first, the error says what is in the way.
func (d *Deployer) awaitEnd(ctx context.Context, id string) (end ending, err error) {
	err = await.Change(ctx, d.ended.Next, func() bool {
		end = d.lastEnding()
		return end.ID == id
	})
	if err != nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		return ending{}, cmp.Or(d.obstacle, err)
	}
	return end, nil
}
