package config

import (
	"bytes"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/base/smallfile"
)

// editFile replaces a file, so that a crash leaves the old or the new one. It keeps the mode, and
// also the owner if this process runs as root. It follows symbolic links.
func editFile(path string, edit func([]byte) ([]byte, error)) error {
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
