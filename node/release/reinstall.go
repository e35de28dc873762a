package release

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"slices"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/hook/workers"
	"github.com/gatesync/gatesync/syncer/loop"
)

// A reinstalled nginx passes its check, and answers 200 on /. It differs from a release in two ways: its files
// went while it was stopped, and it then shows the package's page.

const (
	welcomeTitle = "<title>Welcome to nginx"
	// welcomeLimit is how many bytes of an answer are searched for the title.
	welcomeLimit = 256
)

// notePurge records that a stopped gateway has lost its files, until the disk agrees with the cluster again.
func (r *hookRunner) notePurge(disk loop.Placement) {
	switch pidFile := r.cfg.Hooks.PIDFile; {
	case !r.cfg.AuthorFirst || pidFile == "" || !disk.Known:
	case disk.Missing > 0 && !workers.Runs(r.cfg.Host, pidFile):
		r.purged.Store(true)
	case disk.Missing == 0 && !disk.Changing && disk.Refused == "" && disk.Uncommitted == 0:
		r.purged.Store(false)
	}
}

// reinstalled reports whether the URL in the health hook shows nginx's welcome page after a purge.
func (r *hookRunner) reinstalled(ctx context.Context) bool {
	words, _ := config.CommandWords(r.cfg.Hooks.Health) // validated
	i := slices.IndexFunc(words, config.IsURL)
	if i < 0 || !r.purged.Load() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, r.cfg.Hooks.Limit())
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, words[i], nil)
	if err != nil {
		return false
	}
	res, err := (&http.Transport{DisableKeepAlives: true, DialContext: r.cfg.Host.Dial}).RoundTrip(req)
	if err != nil {
		return false
	}
	start, err := io.ReadAll(io.LimitReader(res.Body, welcomeLimit))
	_ = res.Body.Close() // it was only read
	return err == nil && bytes.Contains(start, []byte(welcomeTitle))
}
