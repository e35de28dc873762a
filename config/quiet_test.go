package config

import (
	"testing"
	"time"
)

func TestQuietTimes(t *testing.T) {
	times := QuietTimes{time.Second, time.Minute, 5 * time.Second}
	for text, want := range map[string]QuietTimes{"1s,1m,5s": times, "1s 1m 5s": times, "evidence": {}, "0s": {}, "": {}} {
		if got, err := (Hooks{Quiet: text}).QuietTimes(); got != want || err != nil {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"3s", "1s,0s,1s", "1s,1s,soon", "never"} {
		if _, err := (Hooks{Quiet: text}).QuietTimes(); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestEvidenceIsTheDefaultOfGatewaysThatReload(t *testing.T) {
	for _, c := range []struct {
		preset, pidFile, quiet string
		want                   bool
	}{
		{"nginx", "/run/nginx.pid", "", true},
		{"haproxy", "", "3s,30s,10s", true},
		{"nginx", "/run/nginx.pid", chosenQuiet("3s,30s,10s"), false},
		{"nginx", "/run/nginx.pid", "0s", false},
		{"nginx", "", "", false},
		{"plain", "/run/other.pid", "3s,30s,10s", false},
	} {
		tree := Tree{Preset: c.preset, Hooks: Hooks{Apply: "reload", PIDFile: c.pidFile, Quiet: c.quiet}}
		tree.complete()
		if _, err := tree.Hooks.QuietTimes(); tree.Hooks.AwaitsEvidence() != c.want || err != nil {
			t.Errorf("%+v: %q, %v", c, tree.Hooks.Quiet, err)
		}
	}
}
