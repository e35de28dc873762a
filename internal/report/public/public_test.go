package public

import (
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/internal/rollout/release"
	"github.com/gatesync/gatesync/node/status"
)

const secret = "MIIEvQIBADANBg"

var failure = planner.Record{Apply: &planner.Run{Why: "haproxy: exit status 1", Output: "unknown keyword " + secret}}.WhyFailed()

func TestTheLogHasNoOutput(t *testing.T) {
	var out strings.Builder
	logger := Logger(slog.New(slog.NewJSONHandler(&out, nil)))
	logger.With("why", failure).WithGroup("hook").Warn(failure, "err", errors.New(failure), "all", []string{failure})
	logger.Info("committed", "revision", 7, "err", errors.New("no space left"))

	if strings.Contains(out.String(), secret) {
		t.Errorf("the log quotes the program: %s", &out)
	}
	for _, want := range []string{"haproxy: exit status 1", `"revision":7`, `"err":"no space left"`} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the log lacks %s: %s", want, &out)
		}
	}
}

func TestFindingsHaveNoOutput(t *testing.T) {
	s := status.Status{Trees: []status.TreeStatus{{
		Name:         "haproxy",
		Release:      &release.Status{Apply: &release.Outcome{Why: "haproxy: exit status 1", Output: secret}},
		CheckRefuses: []status.TroubleStatus{{Path: "a.cfg", Why: failure}},
	}}}
	shown, err := json.Marshal(Status(s, time.Now()).Findings)
	if err != nil || strings.Contains(string(shown), secret) || !strings.Contains(string(shown), "haproxy: exit status 1") {
		t.Errorf("%s: %v", shown, err)
	}
}
