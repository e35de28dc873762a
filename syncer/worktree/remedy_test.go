package worktree

import (
	"errors"
	"strings"
	"testing"
)

func TestOnlyANodeIsToldToResyncAReplacedRoot(t *testing.T) {
	said := ErrNoMarker.Error()
	if strings.Count(said, "`gatesync ") != 1 || !strings.Contains(said, "resync --cluster-wins") {
		t.Errorf("a node is not told one command: %s", said)
	}
	if strings.Contains(errTargetBare.Error(), "gatesync") {
		t.Errorf("a target is told a node's command: %v", errTargetBare)
	}
	if !errors.Is(errTargetBare, ErrNoMarker) {
		t.Error("a caller does not recognize the error of a target")
	}
}
