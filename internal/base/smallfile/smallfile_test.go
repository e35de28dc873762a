package smallfile

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestLimit(t *testing.T) {
	file := filepath.Join(t.TempDir(), "pid")
	for _, size := range []int{PID, PID + 1} {
		if err := os.WriteFile(file, make([]byte, size), 0o600); err != nil {
			t.Fatal(err)
		}
		_, fileErr := Read(file, PID)
		_, streamErr := ReadAll(bytes.NewReader(make([]byte, size)), "the input", PID)
		if refuse := size > PID; (fileErr != nil) != refuse || (streamErr != nil) != refuse {
			t.Errorf("%d bytes: %v, %v", size, fileErr, streamErr)
		}
	}
}
