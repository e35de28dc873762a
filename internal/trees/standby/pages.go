package standby

import (
	"cmp"
	"fmt"
	"os"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/syncer/product"
)

// removeCompiledPages deletes what the stopped gateway has compiled from its web applications. These pages name their
// libraries by their paths on the mount, so the gateway would hang at its start. It compiles them again.
func (g gateway) removeCompiledPages() error {
	for _, t := range g.trees {
		settings := t.owner.Settings()
		dir := product.Of(settings.Preset, cmp.Or(settings.Link, settings.Path)).CompiledPages
		if dir == "" {
			continue
		}

		if err := vfs.NewGate(dir).Do("remove", func() error { return os.RemoveAll(dir) }); err != nil {
			return fmt.Errorf("the gateway may hang at its start, because its compiled pages cannot be removed; "+
				"remove them, and run `gatesync up --service` again: %w", err)
		}
	}
	return nil
}
