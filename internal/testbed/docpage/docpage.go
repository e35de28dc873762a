package docpage

import (
	"os"
	"strings"
	"testing"

	"github.com/aymanbagabas/go-udiff"
)

// Check fails the test unless the part of a page has this text.
func Check(t *testing.T, page, part, text string) {
	t.Helper()
	content, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	begin, end := "<!-- generated: "+part+" -->", "<!-- end -->"
	before, rest, _ := strings.Cut(string(content), begin)
	has, after, found := strings.Cut(rest, end)
	switch text = "\n\n" + strings.Trim(text, "\n") + "\n\n"; {
	case !found:
		t.Errorf("%s lacks %s or %s", page, begin, end)
	case has == text:
	case os.Getenv("GATESYNC_WRITE_DOCS") == "":
		t.Errorf("run `make docs`, because the manual differs from the source:\n%s", udiff.Unified(page, "source", has, text))
	default:
		if err := os.WriteFile(page, []byte(before+begin+text+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
