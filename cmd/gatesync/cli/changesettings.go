package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/systemd"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/host/access"
	"github.com/gatesync/gatesync/internal/trees/standby"
	"github.com/gatesync/gatesync/internal/trees/treestate"
	"github.com/gatesync/gatesync/node/local"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// changeSettings edits the settings file, and has a running daemon apply it. A change that cannot work is
// refused before it is written, so no earlier text is ever put back.
func (a *app) changeSettings(ctx context.Context, change config.Change) (s status.Settings, running bool, err error) {
	end, err := a.lockService(ctx)
	defer end()
	if err != nil {
		return s, false, fmt.Errorf("nothing was changed: %w", err)
	}

	diff, err := a.writeSettings(ctx, change)
	if err != nil {
		return s, false, err
	}

	s, running, err = a.putIntoEffect(ctx, diff)
	s.Changed = new(diff.repaired || len(diff.keys) > 0 || len(s.Applied) > 0)
	return s, running, err
}

// writeSettings writes a change unless it cannot work. It first detaches the trees that give up their directory,
// because the daemon may be stopped, and must not compare another directory with their records.
func (a *app) writeSettings(ctx context.Context, change config.Change) (diff settingsDiff, err error) {
	var detached treestate.Detachment
	err = change.Apply(a.dataDir, func(old, text []byte) (err error) {
		if err := detached.Undo(); err != nil { // of an earlier try, whose text an editor has changed
			return err
		}
		if diff, err = compareSettings(a.dataDir, old, text); err != nil {
			return err
		}
		if err := a.checkChange(ctx, diff, text); err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}

		for _, t := range diff.left {
			if err := detached.Add(treestate.Of(a.dataDir, t.Name)); err != nil {
				return fmt.Errorf("nothing was changed: %w", err)
			}
		}
		return nil
	})

	if err != nil {
		err = errors.Join(err, detached.Undo())
	}
	return diff, err
}

// lockService waits for other commands that change settings, because each may rewrite the units of the
// service and restart it. The settings file does not depend on this lock. The caller calls end, also after an error.
func (a *app) lockService(ctx context.Context) (end func(), err error) {
	patience, cancel := context.WithTimeout(ctx, serviceStartTimeout)
	defer cancel()

	// The timeout is no failure, because the holder may wait for a service that runs this command.
	end, _ = atomicfile.Lock(patience, datadir.Dir(a.dataDir).Raft(), func() { fmt.Fprintln(a.Stderr, "waiting for another change") })
	return end, ctx.Err()
}

// settingsDiff is what an edit of the settings file changes.
type settingsDiff struct {
	after    config.Config
	keys     []string      // that have another value
	placed   []config.Tree // with a directory that they did not have before
	left     []config.Tree // with the directory that they give up
	repaired bool          // the file was not valid before, so only the daemon knows what changes
}

// compareSettings compares two texts of the settings file.
func compareSettings(dataDir string, old, text []byte) (settingsDiff, error) {
	after, afterKeys, err := config.Check(text, config.Path(dataDir), dataDir, config.Source{})
	if err != nil {
		return settingsDiff{}, err
	}
	before, beforeKeys, invalid := config.Check(old, config.Path(dataDir), dataDir, config.Source{})
	if invalid != nil {
		return settingsDiff{after: after, repaired: true}, nil
	}

	return settingsDiff{
		after:  after,
		keys:   config.Changed(beforeKeys, afterKeys),
		placed: otherDirectories(after, before),
		left:   otherDirectories(before, after),
	}, nil
}

// putIntoEffect brings a change that is written to the service and to a running daemon.
func (a *app) putIntoEffect(ctx context.Context, diff settingsDiff) (s status.Settings, running bool, err error) {
	ofSwitch := func(key string) bool {
		return isTreeKey(key, ".standby", ".unit", ".preset", ".hooks.switch", ".hooks.apply")
	}
	if len(diff.left) == 0 && slices.ContainsFunc(diff.keys, ofSwitch) {
		a.warnOfStandby()
	}

	if err := a.updateService(ctx, diff.after, diff.keys, diff.placed); err != nil {
		return s, false, fmt.Errorf("gatesync.yaml was changed, but the service was not: %w", err)
	}

	s, err = a.settings(ctx, true)
	if notRunning(err) {
		return s, false, errors.Join(a.forgetRemoved(diff.left, diff.after), makeDirectories(diff.placed))
	}
	if err == nil {
		err = a.checkUsable(ctx, diff.placed)
	}
	if err != nil {
		return s, true, fmt.Errorf("gatesync.yaml was changed, but the change is not in effect: %w", err)
	}
	return s, true, nil
}

// forgetRemoved ends the holds of those trees that cfg lacks, as a running daemon does.
func (a *app) forgetRemoved(trees []config.Tree, cfg config.Config) (err error) {
	for _, t := range trees {
		if !slices.ContainsFunc(cfg.Trees, func(kept config.Tree) bool { return kept.Name == t.Name }) {
			err = errors.Join(err, treestate.Of(a.dataDir, t.Name).Remove())
		}
	}
	return err
}

// otherDirectories returns the trees of cfg that other does not have at the same path.
func otherDirectories(cfg, other config.Config) []config.Tree {
	return slices.DeleteFunc(slices.Clone(cfg.Trees), func(t config.Tree) bool {
		return slices.ContainsFunc(other.Trees, func(o config.Tree) bool { return o.Name == t.Name && o.Path == t.Path })
	})
}

// checkChange refuses new settings whose directories cannot work, or that the daemon would refuse now.
func (a *app) checkChange(ctx context.Context, diff settingsDiff, text []byte) error {
	if len(diff.placed) > 0 {
		if _, err := datadir.CheckOverlap(diff.after); err != nil {
			return err
		}
	}
	for _, t := range diff.placed {
		if info, err := os.Stat(t.Path); err == nil && !info.IsDir() {
			return fmt.Errorf("%s is no directory", t.Path)
		}
	}
	for _, t := range diff.after.Trees {
		if slices.Contains(diff.keys, "trees."+t.Name+".standby") {
			if err := standby.Check(t); err != nil {
				return err
			}
		}
	}

	res, err := a.ask().Settings(ctx, &pb.SettingsRequest{Proposed: text})
	switch {
	case err != nil || res.Refusal == nil: // no daemon runs, or an older one; the reload reports other errors
		return a.refuseDeployments(diff.left)
	case res.GetRefusal() != "":
		return errors.New(res.GetRefusal())
	}
	return nil
}

// makeDirectories creates the missing directories of trees, as a running daemon does.
func makeDirectories(trees []config.Tree) error {
	for _, t := range trees {
		if t.Storage == "direct" {
			continue
		}
		if err := access.EnsureRoot(t.Path); err != nil {
			return fmt.Errorf("gatesync.yaml was changed, but the directory of tree %s is missing: %w", t.Name, err)
		}
	}
	return nil
}

// checkUsable returns an error if the daemon cannot use the directory of one of these trees.
func (a *app) checkUsable(ctx context.Context, trees []config.Tree) error {
	if len(trees) == 0 {
		return nil
	}
	s, err := a.daemonStatus(ctx)
	for _, t := range s.Trees {
		if t.Root != "" && slices.ContainsFunc(trees, func(placed config.Tree) bool { return placed.Name == t.Name }) {
			err = errors.Join(err, fmt.Errorf("tree %s: %s", t.Name, t.Root))
		}
	}
	return err
}

// inUnits reports whether the units of the systemd service depend on a key.
func inUnits(key string) bool {
	return isTreeKey(key, ".path", ".link", ".standby", ".unit", ".hooks.check", ".hooks.apply", ".hooks.switch", ".hooks.privileged")
}

// concernsService reports whether changed keys may need other units for the systemd service that runs this node.
func (a *app) concernsService(ctx context.Context, changed []string) bool {
	if !slices.ContainsFunc(changed, inUnits) || !config.HasService(a.dataDir) {
		return false
	}
	return systemd.Active(ctx) || a.hasStoppedService(ctx)
}

// hasStoppedService reports whether the node belongs to the service, and no daemon runs it now.
func (a *app) hasStoppedService(ctx context.Context) bool {
	return systemd.IsSetUp() && systemd.Owns(ctx, datadir.Dir(a.dataDir).NodePath()) && local.Absent(ctx, a.dataDir)
}

// printServiceAdvice says how the systemd service gets the rights for changed keys.
func (a *app) printServiceAdvice(ctx context.Context, changed []string) {
	if a.concernsService(ctx, changed) {
		fmt.Fprintf(a.Stderr, "the service may use a new directory or run a new hook only after `%s`\n", config.StartCommand(a.dataDir))
	}
}

// updateService gives the systemd service the rights that new settings need, and restarts it if they are new.
// A stopped service gets them for its next start. Only root can do that; other users get the command.
func (a *app) updateService(ctx context.Context, cfg config.Config, changed []string, placed []config.Tree) error {
	if os.Geteuid() != 0 || !a.concernsService(ctx, changed) {
		a.printServiceAdvice(ctx, changed)
		return nil
	}
	user, err := a.chooseServiceUser(ctx, cfg.Trees)
	for _, t := range placed {
		if err == nil && t.Storage != "direct" {
			err = systemd.MakePlace(t, t.Path, user)
		}
	}
	if err != nil {
		return err
	}
	layout, policy, err := a.serviceLayout(ctx, cfg, nil)
	if err != nil || systemd.RunsWith(ctx, layout) {
		return err
	}
	if !systemd.Active(ctx) {
		writePolicy(a.Stderr, policy)
		return systemd.Write(ctx, layout)
	}

	fmt.Fprintln(a.Stderr, "restarting the service, because systemd sets its rights at the start; the gateway is not affected")
	writePolicy(a.Stderr, policy)
	if err := a.restartService(ctx, layout); err != nil {
		return err
	}
	// Wait until the restarted daemon can use the trees, or has had the time for it.
	_ = await.PollWithin(ctx, openAfterRestart, 100*time.Millisecond, func(ctx context.Context) bool {
		return a.checkUsable(ctx, placed) == nil
	})
	return nil
}

// openAfterRestart is how long a restarted daemon may take to find a leader and open a new tree.
const openAfterRestart = 10 * time.Second
