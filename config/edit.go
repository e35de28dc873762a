package config

import (
	"bytes"
	"context"
	"time"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/base/smallfile"
)

// editFile replaces a file, so that a crash leaves the old or the new one. It keeps the mode, and
// also the owner if this process runs as root. It follows symbolic links. Simultaneous edits take turns.
func editFile(path string, edit func([]byte) ([]byte, error)) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	end, _ := atomicfile.AwaitTurn(ctx, path, func() {}) // a longer holder is no edit, but a caller like `flock FILE gatesync config set`
	defer end()
	old, err := smallfile.Read(path, smallfile.Settings)
	if err != nil {
		return err
	}
	text, err := edit(old)
	if err != nil || bytes.Equal(text, old) {
		return err
	}
	return atomicfile.Rewrite(path, text)
}
