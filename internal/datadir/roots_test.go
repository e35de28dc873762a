package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/config"
)

// No directory can be made there, and a joiner would learn that only when it is a member.
func TestARootBehindABrokenLinkIsRefused(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.Symlink("/no/share", dir+"/broken"), os.Symlink(t.TempDir(), dir+"/whole")); err != nil {
		t.Fatal(err)
	}

	for name, isRefused := range map[string]bool{"broken": true, "broken/a/b": true, "whole/a/b": false, "new": false} {
		path := filepath.Join(dir, name)
		missing, _, err := CheckRoots(config.Config{Trees: []config.Tree{{Name: "userstores", Path: path}}})
		namesLink := err != nil && strings.Contains(err.Error(), dir+"/broken leads to /no/share")
		if namesLink != isRefused || slices.Contains(missing, path) == isRefused {
			t.Errorf("%s: missing %v, error %v", name, missing, err)
		}
	}
}
