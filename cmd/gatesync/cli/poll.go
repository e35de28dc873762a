package cli

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/up"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/setup"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
)

// This file has the flag --poll, the only one that edits a gateway's own settings.

// readPoll refuses a --poll that no gateway can take.
func (f *gatewayFlags) readPoll(cmd *cobra.Command) error {
	isTunable := func(r setup.Request) bool { return kinds.IsTunable(r.Kind) }
	switch {
	case f.poll == 0:
		return nil
	case f.poll%time.Second != 0:
		return usage(cmd, errors.New("--poll takes whole seconds, like --poll 1s"))
	case !slices.ContainsFunc(f.requests, isTunable):
		fitting := text.Or(lists.Map(lists.Filter(kinds.Names(), kinds.IsTunable), kinds.FlagValue))
		return usage(cmd, fmt.Errorf("--poll belongs to --gateway %s: add that, or omit the flag", fitting))
	}
	return nil
}

// checkPoll returns why the plans' edits must not or cannot be made. An existing node has some trees.
func (f *gatewayFlags) checkPoll(has []config.Tree) error {
	for _, p := range f.plans {
		if err := p.RefuseSharedPoll(has); err != nil {
			return err
		}
		if f.dryRun {
			continue
		}
		if err := p.CheckTuningAccess(); err != nil {
			return err
		}
	}
	return nil
}

// dropPoll forgets the edits, because the node starts without them.
func (f *gatewayFlags) dropPoll() {
	for i := range f.plans {
		f.plans[i].Tuning = kind.Tuning{}
	}
}

// pollChanges returns the values that --poll changes in the gateways' files.
func (f *gatewayFlags) pollChanges() (changes []up.Change) {
	for _, p := range f.plans {
		for _, edit := range p.Tuning.Files {
			changes = append(changes, changesIn(edit)...)
		}
	}
	return changes
}

func changesIn(edit kind.FileEdit) []up.Change {
	return lists.Map(edit.Changes, func(c kind.SettingChange) up.Change {
		return up.Change{Key: edit.Path + ": " + c.Name, From: c.From, To: c.To}
	})
}

// setPoll makes and prints the edits of --poll, and names the restart. A dry run only prints.
func (a *app) setPoll(f *gatewayFlags) error {
	for _, p := range f.plans {
		if len(p.Tuning.Files) == 0 {
			continue
		}

		for _, edit := range p.Tuning.Files {
			if err := a.editGatewayFile(edit, f.dryRun); err != nil {
				return fmt.Errorf("--poll: %w", err)
			}
		}

		restart := "restart it"
		if p.Tuning.Unit != "" {
			restart = fmt.Sprintf("run `%ssystemctl restart %s`", config.Sudo(), p.Tuning.Unit)
		}
		fmt.Fprintf(a.Stderr, "warning: %s reads the settings of --poll only at its start: if it runs, %s, on one machine at a time\n",
			kinds.TraitsOf(p.Kind).Title, restart)
	}
	return nil
}

func (a *app) editGatewayFile(edit kind.FileEdit, dryRun bool) error {
	heading := fmt.Sprintf("%s would be edited", text.Path(edit.Path))
	if !dryRun {
		copyPath, err := setup.ApplyEdit(edit)
		if err != nil {
			return err
		}
		heading = fmt.Sprintf("edited %s; the earlier file is %s", text.Path(edit.Path), text.Path(copyPath))
		if copyPath == "" {
			heading = "wrote " + text.Path(edit.Path)
		}
	}

	fmt.Fprintln(a.textOut(), heading)
	for _, c := range edit.Changes {
		fmt.Fprintf(a.textOut(), "  %s: \"%s\" -> \"%s\"\n", c.Name, text.Printable(c.From), text.Printable(c.To))
	}
	return nil
}
