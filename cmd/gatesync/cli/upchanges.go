package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/up"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/command/setup"
	"github.com/gatesync/gatesync/node/datadir"
)

// followFlags gives the settings file, and a running daemon, what the new flags ask for.
func (a *app) followFlags(cmd *cobra.Command, f *upFlags) error {
	ctx := cmd.Context()
	if err := a.compareFlags(cmd, f); err != nil {
		return err
	}
	now, _ := a.settings(ctx, false) // without a daemon, the cluster's trees are unknown
	for _, c := range f.changes {
		if c.Tree != nil {
			if *c.Tree, _ = withFirstRules(*c.Tree, now.ClusterTrees); !setup.HasHooks(*c.Tree) && !f.dryRun {
				*c.Tree, _ = a.withOwnHooks(ctx, *c.Tree, now.ClusterTrees)
			}
		}
		fmt.Fprintln(a.textOut(), c)
	}
	if f.changed = f.prepared || len(f.changes) > 0; f.changed || f.dryRun {
		a.printPlans(f.plans, f.settings.GatewayRole)
	}
	write := func() error { return up.Write(a.dataDir, f.changes) }
	switch {
	case f.dryRun:
		if f.service && !a.serviceIsCurrent(ctx) {
			f.changed = true
			fmt.Fprintln(a.textOut(), "the service would be started anew")
		}
		fmt.Fprintln(a.textOut(), "nothing was changed: run the command without --dry-run")
		return nil
	case f.prepared:
		return write()
	case f.changed:
		if _, _, err := a.changeSettings(ctx, write); err != nil {
			return err
		}
	}
	if err := f.asked.Save(datadir.Dir(a.dataDir)); err != nil { // a full disk must not keep the node from serving
		fmt.Fprintf(a.Stderr, "cannot save the flags for the next time: %v\n", err)
	}
	return nil
}

// compareFlags sets f.changes. A start in the foreground fails only for a flag that is known to be new.
func (a *app) compareFlags(cmd *cobra.Command, f *upFlags) error {
	d, asked := datadir.Dir(a.dataDir), f.service || a.daemonAnswers(cmd.Context())
	last := up.LastFlags(d)
	if f.prepared {
		last = up.Flags{}
	}
	cfg, invalid := a.load(nil)
	r, err := f.request(cmd, a)
	if err = cmp.Or(invalid, err); err != nil {
		return err
	}
	if _, err = f.findGateways(cmd, a, r.Trees); err == nil {
		r.Plans = f.plans
	} else if slices.ContainsFunc(r.Gateways, last.IsNew) || asked && !slices.ContainsFunc(cfg.Trees, setup.HasHooks) {
		return err
	} else {
		fmt.Fprintf(a.Stderr, "warning: %v\n", err)
	}
	var left []up.Change
	if f.changes, left, err = r.Compare(d, a.Environ, last, asked); err != nil {
		return usage(cmd, err)
	}
	for _, c := range left {
		fmt.Fprintf(a.Stderr, "%s stays %q, although a flag has %q; `gatesync config set` changes it\n", c.Key, c.From, c.To)
	}
	if seeds := a.seedFlags(f); f.service && seeds != nil { // the service reads only the settings
		f.changes = append(f.changes, up.Change{Key: "seeds", From: strings.Join(cfg.Seeds, ","), To: seeds["seeds"]})
	}
	node, _ := d.ReadNode() // a template has none
	switch {
	case f.prepared:
		return a.checkTreeAccess(cmd.Context(), &f.nodeFlags, cfg.Trees)
	case asked && last == nil && len(left) > 0:
		return errors.New("an earlier release has set up this node, so either value may be the newer one: change the setting, or the flag")
	case asked && f.witness && len(cfg.Trees) > 0:
		return errors.New("--witness: this node has trees; remove them with `gatesync trees remove`, or omit the flag")
	case asked && f.observer && !node.Follower:
		return fmt.Errorf("--observer: this node takes part in Raft; run `gatesync demote %s --observer`, or omit the flag", cfg.Name)
	}
	return errors.Join(lists.Map(f.changes, a.refuseChange)...)
}

// refuseChange returns an error if the daemon could not run with a change.
func (a *app) refuseChange(c up.Change) error {
	port := func(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }
	switch {
	case (c.Key == "listen" || c.Key == "http") && port(c.From) != port(c.To) && a.inUse(c.To):
		return fmt.Errorf("another program uses %s: stop it, or choose another port with --%s; nothing was changed", c.To, c.Key)
	case c.Key == "tls.ca" && (c.From == "" || c.To == ""):
		return errors.New("--tls-ca: a cluster cannot change between its own CA and your PKI; omit the flag")
	}
	return nil
}
