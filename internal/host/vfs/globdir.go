package vfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// GlobDir lists the files in dir whose names match a pattern of filepath.Match. The list is
// empty if there is no dir. Unlike filepath.Glob it does not interpret dir as a pattern, since
// a directory can be called "gw[1]". dir must be one of the daemon's own directories.
func GlobDir(dir, pattern string) (paths []string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, e := range entries {
		fits, err := filepath.Match(pattern, e.Name())
		if err != nil {
			return nil, err
		}
		if fits {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths, nil
}
