package raftstore

import (
	"log/slog"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
)

func TestOnlyASnapshotThatFailsIsAnError(t *testing.T) {
	for cause, want := range map[error]string{raft.ErrNothingNewToSnapshot: "level=DEBUG", syscall.ENOSPC: "level=ERROR"} {
		var logged strings.Builder
		logger := slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelDebug}))

		newRaftLogger(logger).Error("failed to take snapshot", "error", cause)

		if !strings.Contains(logged.String(), want) {
			t.Errorf("%v is logged as %q, want %s", cause, logged.String(), want)
		}
	}
}
