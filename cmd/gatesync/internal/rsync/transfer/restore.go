package transfer

import (
	"context"
	"errors"
	"sync"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/store/saved"
)

// Restore copies saved files back, the oldest first. What has taken their place is saved in turn.
func Restore(ctx context.Context, files []saved.File, host Host) (failures error) {
	var mu sync.Mutex
	report := func(e Event) {
		mu.Lock()
		defer mu.Unlock()
		if e.What == Failed || e.What == Vanished {
			failures = errors.Join(failures, errors.New(e.Text))
		}
	}
	for len(files) > 0 {
		batch := files[0].Batch
		origin, err := batch.Origin()
		if err != nil {
			return err
		}
		o := Options{
			Sources: []string{batch.Files()}, Destination: string(origin.Destination) + "/", Listed: true, Relative: true, MakePath: true,
			Links: true, Perms: true, Owner: true, Group: true, NumericIDs: true, Times: true, OmitDirTimes: true,
			KeepDirLinks: origin.KeepDirLinks, InPlace: origin.InPlace, Force: true, AllowMassDelete: true, restores: true,
		}
		for ; len(files) > 0 && files[0].Batch == batch; files = files[1:] {
			o.Files = append(o.Files, string(files[0].Path))
		}
		host.key = nil
		if len(origin.Within) > 0 {
			host.key = &Key{tree: config.Tree{Path: string(origin.Within)}}
			host.key.Trees = []config.Tree{host.key.tree, {Path: batch.Files()}}
		}
		if _, err := Local(ctx, o, host, report); err != nil {
			return errors.New(err.Error()) // without rsync's exit code
		}
	}
	return failures
}
