package loop

import (
	"strconv"
	"testing"

	"github.com/gatesync/gatesync/internal/policy/repair"
	"github.com/gatesync/gatesync/manifest"
)

func TestRefusedBatchOfALargeImport(t *testing.T) {
	for _, paths := range []int{maxImportChanges, maxImportChanges + 1} {
		l := New(Config{WholeImport: true}, State{})
		for i := range paths {
			l.works.ensure(manifest.Path(strconv.Itoa(i)))
		}
		l.firstImport.begin(l.works)
		want := repair.Reason{Import: true, Part: paths > maxImportChanges, Text: "no"}
		if got := repair.ParseReason(l.refusalReason(l.works.get("0"), "no")); got != want {
			t.Errorf("%d paths: %q, want %q", paths, got, want)
		}
	}
}
