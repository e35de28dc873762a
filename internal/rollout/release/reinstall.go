package release

import (
	"context"
	"slices"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/syncer/loop"
)

// A reinstalled gateway passes its check, and answers 200 on /. It differs from a release in two ways: its files
// went while it was stopped, and it then shows the package's page.

// notePurge records that a stopped gateway has lost its files, until the disk agrees with the cluster again.
func (r *hookRunner) notePurge(disk loop.Outlook) {
	switch pidFile := r.cfg.Hooks.PIDFile; {
	case !r.cfg.AuthorFirst || pidFile == "" || !disk.Known:
	case disk.Missing > 0 && !r.master().Runs():
		r.purged.Store(true)
	case disk.Missing == 0 && !disk.Changing && disk.Refused == "" && disk.Uncommitted == 0 && disk.Draft.Path == "":
		r.purged.Store(false)
	}
}

// reinstalled returns an error if the URL in the health hook shows a package's welcome page after a purge.
func (r *hookRunner) reinstalled(ctx context.Context) error {
	words, _ := config.CommandWords(r.cfg.Hooks.Health) // validated
	i := slices.IndexFunc(words, config.IsURL)
	if i < 0 || !r.purged.Load() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.cfg.Hooks.Limit())
	defer cancel()
	return kinds.Welcomes().Reinstalled(ctx, words[i])
}
