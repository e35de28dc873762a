package vfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/gatesync/gatesync/manifest"
)

// NotesOf returns the notes of the directory at path whose names have a prefix. It changes nothing.
func NotesOf(path, prefix string) (map[string][]byte, error) {
	notes := map[string][]byte{}
	files, err := os.ReadDir(filepath.Join(path, manifest.MarkerDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, f := range files {
		if !strings.HasPrefix(f.Name(), prefix) || !f.Type().IsRegular() {
			continue
		}
		content, err := os.ReadFile(filepath.Join(path, manifest.MarkerDir, f.Name()))
		if err == nil {
			notes[f.Name()] = content
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	d, err := openDir(path)
	if err != nil {
		return nil, err
	}
	defer d.close()                  //nolint:errcheck // a directory has no unwritten data
	names, _ := noteAttributes(d.fd) // a file system without extended attributes has none
	for _, name := range names {
		if content, err := getAttribute(d.fd, noteAttribute+name); err == nil && strings.HasPrefix(name, prefix) {
			notes[name] = content
		}
	}
	return notes, nil
}
