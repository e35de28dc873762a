package smallfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPollReturnsAllOrAnError(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if _, err := Poll(file); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file gives %v", err)
	}
	if _, err := Poll(filepath.Dir(file)); err == nil {
		t.Error("a directory gives no error")
	}

	for _, want := range []string{"", "a", strings.Repeat("abc", 5000)} {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
		if got, err := Poll(file); got != want || err != nil {
			t.Errorf("read %d of %d bytes: %v", len(got), len(want), err)
		}
	}
}
