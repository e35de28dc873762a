package systemd

import (
	"fmt"
	"path/filepath"

	"github.com/gatesync/gatesync/internal/host/vfs"
)

// moveStaging moves staging directories that the service cannot write to any more into their trees.
// They may hold edits, which the daemon examines at its start. stop is called before each move.
func (l Layout) moveStaging(stop func() error) error {
	writable := l.writable()
	for _, t := range l.Trees {
		if withinAny(filepath.Dir(t.Real), writable...) || !vfs.HasStagingBeside(t.Real) {
			continue
		}
		if err := stop(); err != nil {
			return err
		}
		if err := vfs.MoveStagingInside(t.Real); err != nil {
			return fmt.Errorf("the service was stopped, and its staged files cannot be moved into %s: %w", t.Real, err)
		}
	}
	return nil
}
