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
	"github.com/gatesync/gatesync/internal/access"
	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/smallfile"
	"github.com/gatesync/gatesync/internal/standby"
	"github.com/gatesync/gatesync/internal/state/treestate"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/local"
	"github.com/gatesync/gatesync/node/status"
)

// changeSettings makes an edit of the settings file, and has a running daemon apply it. An edit that
// cannot work is undone.
func (a *app) changeSettings(ctx context.Context, edit func() error) (s status.Settings, running bool, err error) {
	// Callers take turns, because a refusal restores the whole file. They lock the log's directory, because each edit replaces the file.
	patience, cancel := context.WithTimeout(ctx, serviceStartTimeout)
	defer cancel()
	end, _ := atomicfile.AwaitTurn(patience, datadir.Dir(a.dataDir).Raft(), func() { fmt.Fprintln(a.Stderr, "waiting for another change") })
	defer end()
	if err := ctx.Err(); err != nil { // the timeout is no failure, because the holder may wait for a service that runs this command
		return s, false, fmt.Errorf("nothing was changed: %w", err)
	}
	text, _ := smallfile.Read(config.Path(a.dataDir), smallfile.Settings) // edit reports a file that cannot be read
	before, beforeKeys, invalid := config.Explain(a.dataDir, config.Source{})
	if err := edit(); err != nil {
		return s, false, err
	}
	after, afterKeys, err := config.Explain(a.dataDir, config.Source{})
	if err != nil {
		return s, false, err
	}
	if invalid != nil { // the edit has repaired the file, and the daemon knows what it had before
		before, beforeKeys = after, afterKeys
	}
	changed, placed := config.Changed(beforeKeys, afterKeys), otherDirectories(after, before)
	defer func() { s.Changed = new(invalid != nil || len(changed)+len(s.Applied) > 0) }()
	left := otherDirectories(before, after)
	if err = a.checkChange(ctx, after, changed, placed); err == nil && local.Absent(ctx, a.dataDir) {
		err = a.refuseDeployments(left)
	}
	if err != nil {
		return s, false, errors.Join(fmt.Errorf("nothing was changed: %w", err), config.Restore(a.dataDir, text))
	}
	ofSwitch := func(key string) bool { return isTreeKey(key, ".standby", ".preset", ".hooks.switch", ".hooks.apply") }
	if len(left) == 0 && slices.ContainsFunc(changed, ofSwitch) {
		a.warnOfStandby()
	}
	for _, t := range left { // the daemon may be stopped, or be restarted below
		if err := treestate.Of(a.dataDir, t.Name).Detach(); err != nil {
			return s, false, errors.Join(err, config.Restore(a.dataDir, text))
		}
	}
	if err := a.updateService(ctx, after, changed, placed); err != nil {
		return s, false, fmt.Errorf("gatesync.yaml was changed, but the service was not: %w", err)
	}
	s, err = a.settings(ctx, true)
	if notRunning(err) {
		return s, false, errors.Join(a.forgetRemoved(left, after), makeDirectories(placed))
	}
	if err == nil {
		err = a.checkUsable(ctx, placed)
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
func (a *app) checkChange(ctx context.Context, cfg config.Config, changed []string, placed []config.Tree) error {
	if len(placed) > 0 {
		if _, err := datadir.CheckOverlap(cfg); err != nil {
			return err
		}
	}
	for _, t := range placed {
		if info, err := os.Stat(t.Path); err == nil && !info.IsDir() {
			return fmt.Errorf("%s is no directory", t.Path)
		}
	}
	for _, t := range cfg.Trees {
		if slices.Contains(changed, "trees."+t.Name+".standby") {
			if err := standby.Check(t); err != nil {
				return err
			}
		}
	}
	if s, err := a.settings(ctx, false); err == nil && s.Refused != "" { // the reload reports other errors
		return errors.New(s.Refused)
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
	return isTreeKey(key, ".path", ".link", ".standby", ".hooks.check", ".hooks.apply", ".hooks.switch", ".hooks.privileged")
}

// concernsService reports whether changed keys may need other units for a running systemd service.
func (a *app) concernsService(ctx context.Context, changed []string) bool {
	return slices.ContainsFunc(changed, inUnits) && config.HasService(a.dataDir) && systemd.Active(ctx)
}

// printServiceAdvice says how the systemd service gets the rights for changed keys.
func (a *app) printServiceAdvice(ctx context.Context, changed []string) {
	if a.concernsService(ctx, changed) {
		fmt.Fprintf(a.Stderr, "the service may use a new directory or run a new hook only after `%s`\n", config.StartCommand(a.dataDir))
	}
}

// updateService gives the systemd service the rights that new settings need, and restarts it if they are new.
// Only root can do that; other users get the command.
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
	fmt.Fprintln(a.Stderr, "restarting the service, because systemd sets its rights at the start; the gateway is not affected")
	writePolicy(a.Stderr, policy)
	if err := a.installService(ctx, layout); err != nil {
		return err
	}
	// Wait until the restarted daemon can use the trees, or has had the time for it.
	_ = await.PollWithin(ctx, openAfterRestart, 100*time.Millisecond, func() bool { return a.checkUsable(ctx, placed) == nil })
	return nil
}

// openAfterRestart is how long a restarted daemon may take to find a leader and open a new tree.
const openAfterRestart = 10 * time.Second
