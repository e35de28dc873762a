package atomicfile

import (
	"errors"
	"io/fs"
	"os"
)

// Remove removes a file. One that does not exist is no error.
func Remove(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
