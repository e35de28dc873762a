package report

import (
	"testing"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

func TestAFileThatIsRefusedAndWrittenBackCountsOnce(t *testing.T) {
	var said artifact.Summary
	said.Add(artifact.Item{Path: "only-in-the-log.xml", State: artifact.Refused})
	said.Add(artifact.Item{Path: "both.xml", State: artifact.Refused})
	said.Add(artifact.Item{Path: "pending.xml", State: artifact.Pending})

	if got := countRefused(said, []manifest.Path{"both.xml", "only-renamed.xml"}); got != 3 {
		t.Errorf("got %d refused files, want 3", got)
	}
}
