package push

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func TestFoldersThatAreNotPushedAnyMoreAreForgotten(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	for name, age := range map[string]time.Duration{
		"pushed-a": 2 * cacheTTL, "pushed-a.root": 2 * cacheTTL, // this one is pushed now
		"pushed-b": 2 * cacheTTL, "pushed-b.blocks/x": 2 * cacheTTL,
		"pushed-c": cacheTTL / 2, "other": 2 * cacheTTL,
	} {
		path := filepath.Join(dir, name)
		err := os.MkdirAll(filepath.Dir(path), 0o700)
		if err == nil {
			err = os.WriteFile(path, nil, 0o600)
		}
		for ; err == nil && path != dir; path = filepath.Dir(path) {
			err = os.Chtimes(path, time.Time{}, now.Add(-age))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, at := range []time.Time{now, now.Add(cacheTTL / 4)} {
		forgetOldFolders(filepath.Join(dir, "pushed-a"), at)
		left, err := filepath.Glob(filepath.Join(dir, "*"))
		if err != nil {
			t.Fatal(err)
		}
		for i := range left {
			left[i] = filepath.Base(left[i])
		}
		if want := []string{"other", "pushed-a", "pushed-a.root", "pushed-c"}; !slices.Equal(left, want) {
			t.Errorf("left: %v, want %v", left, want)
		}
	}
}
