package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/systemd"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/host/hookservice"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/trees/relocate"
	"github.com/gatesync/gatesync/node/status"
)

// serviceStartTimeout is how long a service may take until its daemon answers.
const serviceStartTimeout = 30 * time.Second

// startService hands the node to the systemd service and starts that, or starts it again
// with the present settings. It leaves a service alone that runs with them, unless its node was removed. The caller is root.
func (a *app) startService(ctx context.Context, f *upFlags, cfg config.Config) error {
	layout, policy, err := a.serviceLayout(ctx, cfg, nil)
	if err != nil {
		return err
	}

	existed := f.absent == nil
	if existed && f.token == "" && systemd.IsTurnedOff(ctx) { // a token asks for a join, which needs the daemon
		return a.updateDisabledService(ctx, f, layout, policy)
	}

	isCurrent := a.serviceIsCurrent(ctx) && systemd.RunsWith(ctx, layout)
	if !isCurrent {
		if err := systemd.Install(ctx, layout); err != nil {
			return err
		}
		if err := a.awaitDaemon(ctx); err != nil {
			return err
		}
	}
	if existed && a.staysOutside(ctx) {
		if err := a.rejoinService(ctx, f, cfg); err != nil {
			return err
		}
	} else if isCurrent {
		if !f.changed {
			fmt.Fprintln(a.textOut(), "gatesync already runs as a service with these settings; nothing was changed")
		}
		return a.tryDaemon(ctx)
	}

	f.changed = true
	writePolicy(a.textOut(), policy)
	offer, cancel := context.WithTimeout(ctx, serviceStartTimeout)
	defer cancel()
	if a.offerSecret(offer, f.secret); offer.Err() != nil {
		fmt.Fprintln(a.Stderr, "the cluster has not confirmed this node's secret: `gatesync secret` shows whether it has one")
	}
	if f.joined {
		if err := a.finishJoin(ctx, cfg); err != nil {
			return err
		}
	}
	if err := a.tryDaemon(ctx); err != nil {
		return err
	}
	if len(cfg.Trees) > 0 {
		fmt.Fprintf(a.textOut(), "to start the gateway with current files, add to its unit: Wants=%s and After=%[1]s\n", systemd.ResyncUnit)
	}
	fmt.Fprintf(a.textOut(), "gatesync runs as a service, and starts at boot\n\nnext:\n"+
		"  %[1]sgatesync status    # show the cluster\n  %[1]sgatesync token     # print the command that adds a node\n", config.Sudo())
	return nil
}

// updateDisabledService renews the units of a service that the operator has disabled, as on a node that runs from cron.
// It restarts the service only if that runs.
func (a *app) updateDisabledService(ctx context.Context, f *upFlags, layout systemd.Layout, policy hookservice.Policy) error {
	update := systemd.Write
	if systemd.Active(ctx) {
		update = a.restartService
		f.changed = true
	}
	if !systemd.IsWritten(layout) {
		writePolicy(a.textOut(), policy)
		f.changed = true
	}
	if err := update(ctx, layout); err != nil {
		return err
	}

	fmt.Fprintf(a.textOut(), "the service has the present settings, and stays disabled; "+
		"to run the daemon at all times, run `%ssystemctl enable --now gatesync`\n", config.Sudo())
	return nil
}

// serviceLayout prepares the service's user and directories, and returns what its units must allow. move may be nil.
func (a *app) serviceLayout(
	ctx context.Context, cfg config.Config, move *systemd.Move,
) (l systemd.Layout, p hookservice.Policy, err error) {
	places, err := systemd.ReadPlaces(cfg.Trees)
	if err != nil {
		return l, p, err
	}
	used := slices.Clone(cfg.Trees)
	if move != nil && move.Dir != "" {
		used = append(used, config.Tree{Path: move.Dir})
	}
	user, err := a.chooseServiceUser(ctx, used)
	if err != nil {
		return l, p, err
	}
	if err := systemd.HandOver(a.dataDir, user.Name); err != nil {
		return l, p, fmt.Errorf("the service's user %s must own %s: %w", user, a.dataDir, err)
	}
	for _, t := range cfg.Trees {
		if t.Standby != "" {
			err = errors.Join(err, systemd.MakePlace(t, t.Standby, user))
		}
	}
	if move != nil && move.Dir != "" {
		places.Add(move.Tree, move.Dir)
		err = errors.Join(err, systemd.MakePlace(move.Tree, move.Dir, user))
	}
	if err != nil {
		return l, p, err
	}
	for _, t := range cfg.Trees {
		if t.Hooks.Switch != "" { // a move back binds the directory that is mounted now
			places.Add(t, relocate.Source(t.Path))
		}
	}
	if move != nil && move.Link != "" { // a later move uses it again
		places.Add(move.Tree, move.Link)
	}
	program, err := systemd.Program(ctx)
	if err != nil {
		return l, p, err
	}
	l, p = systemd.Inspect(cfg, places, move), hookservice.PolicyOf(cfg, places, kinds.UnitOf)
	p.Tests = kinds.GatewayTests(cfg.Trees)
	l.Units = hookservice.Units(p, program, user.Name)
	l.Units[systemd.ResyncUnit] = systemd.ResyncUnitFile(program, cfg.Trees)
	for _, warning := range l.Warnings() {
		fmt.Fprintf(a.Stderr, "warning: %s\n", warning)
	}
	return l, p, places.Save()
}

// serviceIsCurrent reports whether the service is enabled, and runs this version with the present settings
// and with access to all trees.
func (a *app) serviceIsCurrent(ctx context.Context) bool {
	if s, err := a.settings(ctx, false); err != nil || len(s.Waiting) > 0 || !systemd.Enabled(ctx) {
		return false
	}
	s, err := a.daemonStatus(ctx)
	return err == nil && s.Node.Version == a.Version &&
		!slices.ContainsFunc(s.Trees, func(t status.TreeStatus) bool { return t.RootReadOnly })
}

// checkService refuses --service where it cannot work, before a node is made.
func (a *app) checkService(cmd *cobra.Command, f *upFlags) error {
	switch {
	case a.dataDir != defaultDataDir:
		return usage(cmd, fmt.Errorf("the service has its node in %s: omit --data-dir or --service", defaultDataDir))
	case f.tokenFile != "":
		return usage(cmd, errors.New("--token-file needs a daemon in the foreground: omit --token-file or --service"))
	}
	if err := systemd.CheckBooted(); err != nil {
		return err
	}
	if os.Geteuid() != 0 {
		return errors.New("--service sets up the systemd service, which only root may do: try it with sudo")
	}
	if err := systemd.CheckVersion(cmd.Context()); err != nil {
		return err
	}
	if err := a.refuseOtherDaemon(cmd.Context()); err != nil {
		return err
	}
	_, err := systemd.User(cmd.Context())
	return err
}

// awaitDaemon returns when the daemon of the service answers, or why it does not.
// A unit with Type=simple counts as started before that.
func (a *app) awaitDaemon(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, serviceStartTimeout)
	defer cancel()
	for {
		if _, err := a.daemonStatus(ctx); err == nil {
			return nil
		}
		if err := systemd.StartFailure(ctx); err != nil {
			return err
		}
		if await.For(ctx, 200*time.Millisecond) != nil {
			return errors.New("the service is running but does not answer yet: see `journalctl -u gatesync`")
		}
	}
}

// restartService restarts the service with a layout, and waits until its daemon answers. A disabled service stays disabled.
func (a *app) restartService(ctx context.Context, layout systemd.Layout) error {
	if err := systemd.Write(ctx, layout); err != nil {
		return err
	}
	if err := systemd.Restart(ctx); err != nil {
		return err
	}
	return a.awaitDaemon(ctx)
}

// writePolicy says what the hooks of the service may do as root.
func writePolicy(w io.Writer, policy hookservice.Policy) {
	for _, reload := range policy.Reloads {
		fmt.Fprintf(w, "the service is allowed to run `systemctl %s` after a change\n", reload)
	}
	if policy.Gateway != "" {
		fmt.Fprintf(w, "the service is allowed to stop and start %s, and no other unit\n", hookservice.ServiceName(policy.Gateway))
	}
	for _, name := range slices.Sorted(maps.Keys(policy.Tests)) {
		fmt.Fprintf(w, "the check runs with the rights of %s: %s\n", policy.Tests[name].Unit, policy.Tests[name].Command)
	}
	for _, name := range slices.Sorted(maps.Keys(policy.Switches)) {
		fmt.Fprintf(w, "the switch hook of tree %s runs as root: %s\n", name, policy.Switches[name])
	}
}
