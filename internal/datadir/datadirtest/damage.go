package datadirtest

import (
	"os"
	"slices"
	"testing"
)

// EachDamage calls try with each damage of a file in turn: one bit of each byte is
// flipped, and the file is cut off there.
func EachDamage(t *testing.T, file string, try func(what string, at int)) {
	t.Helper()
	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for i := range whole {
		flipped := slices.Clone(whole)
		flipped[i] ^= 1 << (i % 7)
		for what, b := range map[string][]byte{"flipped": flipped, "cut": whole[:i]} {
			if err := os.WriteFile(file, b, 0o600); err != nil {
				t.Fatal(err)
			}
			try(what, i)
		}
	}
	if err := os.WriteFile(file, whole, 0o600); err != nil {
		t.Fatal(err)
	}
}
