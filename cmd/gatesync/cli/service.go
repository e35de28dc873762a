package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/client"
	"github.com/gatesync/gatesync/internal/hookservice"
	"github.com/gatesync/gatesync/internal/systemd"
	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport"
	"github.com/gatesync/gatesync/wait"
)

// serviceStartTimeout is how long a service may take until its daemon answers.
const serviceStartTimeout = 30 * time.Second

// startService hands the node to the systemd service and starts that, or starts it again
// with the present settings. It leaves a service alone that runs with them. The caller is root.
func (a *app) startService(cmd *cobra.Command, secret transport.Secret) error {
	ctx := cmd.Context()
	cfg, err := a.load(nil)
	if err != nil {
		return err
	}
	name, err := systemd.User(ctx)
	if err != nil {
		return err
	}
	if err := systemd.HandOver(a.dataDir, name); err != nil {
		return fmt.Errorf("the service's user %s must own %s: %w", name, a.dataDir, err)
	}
	program, err := systemd.Program(ctx)
	if err != nil {
		return err
	}
	layout, policy := systemd.Inspect(cfg), hookservice.PolicyOf(cfg)
	layout.Units = hookservice.Units(policy, program, name)
	if a.serviceIsCurrent(ctx, layout) {
		fmt.Fprintln(a.Stdout, "gatesync already runs as a service with these settings; nothing was changed")
		return nil
	}
	if err := systemd.Install(ctx, layout); err != nil {
		return err
	}
	if err := a.awaitDaemon(ctx); err != nil {
		return err
	}
	for _, reload := range policy.Reloads {
		fmt.Fprintf(a.Stdout, "the apply hook may run: systemctl %s\n", reload)
	}
	offer, cancel := context.WithTimeout(ctx, serviceStartTimeout)
	defer cancel()
	if a.offerSecret(offer, secret); offer.Err() != nil {
		fmt.Fprintln(a.Stderr, "the cluster has not confirmed this node's secret: `gatesync secret` shows whether it has one")
	}
	fmt.Fprintf(a.Stdout, "gatesync runs as a service, and starts at boot\n\nnext:\n"+
		"  %[1]sgatesync status    # show the cluster\n  %[1]sgatesync token     # print the command that adds a node\n", config.Sudo())
	return nil
}

// serviceIsCurrent reports whether the service is enabled, and runs this version with the present settings
// and with access to all trees.
func (a *app) serviceIsCurrent(ctx context.Context, layout systemd.Layout) bool {
	if !datadir.Dir(a.dataDir).LockedAfter(config.Path(a.dataDir)) || !systemd.RunsWith(ctx, layout) {
		return false
	}
	current := false
	err := a.withLocal(ctx, func(c pb.LocalClient) error {
		s, err := client.Status(ctx, c)
		if err == nil {
			current = s.Node.Version == a.Version && !slices.ContainsFunc(s.Trees, func(t status.TreeStatus) bool { return t.RootReadOnly })
		}
		return err
	})
	return err == nil && current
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
	_, err := systemd.User(cmd.Context())
	return err
}

// awaitDaemon returns when the daemon of the service answers, or why it does not.
// A unit with Type=simple counts as started before that.
func (a *app) awaitDaemon(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, serviceStartTimeout)
	defer cancel()
	for {
		err := a.withLocal(ctx, func(c pb.LocalClient) error {
			_, err := client.Status(ctx, c)
			return err
		})
		if err == nil {
			return nil
		}
		if err := systemd.StartFailure(ctx); err != nil {
			return err
		}
		if wait.For(ctx, 200*time.Millisecond) != nil {
			return errors.New("the service is running but does not answer yet: see `journalctl -u gatesync`")
		}
	}
}
