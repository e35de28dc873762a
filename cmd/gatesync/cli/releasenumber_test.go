package cli

import (
	"os"
	"strings"
	"testing"
)

func TestAPlainBuildHasTheNumberOfTheRelease(t *testing.T) {
	number, err := os.ReadFile("../../../VERSION")
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	code := Program{Stdout: &out, Stderr: &out}.Run(t.Context(), []string{"version"})
	if want := "gatesync " + strings.TrimSpace(string(number)) + " ("; code != 0 || !strings.HasPrefix(out.String(), want) {
		t.Errorf("exit code %d and %q, want %q", code, out.String(), want)
	}
}
