package doctor

import (
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/docpage"
)

func TestManualListsTheCodesOfTheChecks(t *testing.T) {
	docpage.CheckRemedies(t, "../../../docs/reference/findings.md", docpage.Declared(t, `"(doctor-[a-z-]+)"`))
}
