package cli

import (
	"strings"
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/node/status"
)

func TestOnlyAFlagOrVariableOverridesASetting(t *testing.T) {
	for from, want := range map[string]string{
		config.FromDefault: "scan_interval is 1m now\n",
		"GATESYNC_X":       "scan_interval is written, but GATESYNC_X overrides it: 1m\n",
	} {
		var out strings.Builder
		settings := status.Settings{InForce: []config.Setting{{Key: "scan_interval", Value: "1m", From: from}}}
		(&app{Program: Program{Stdout: &out}}).printSetResult("scan_interval", settings, true)
		if out.String() != want {
			t.Errorf("from %s: %q, want %q", from, &out, want)
		}
	}
}
