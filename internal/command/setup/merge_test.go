package setup

import (
	"slices"
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/kinds/kind"
)

func TestARepeatedSetUpLeavesOffWhatAnOperatorHasTurnedOff(t *testing.T) {
	planned := config.Tree{Name: "nginx", Path: "/x/nginx", Hooks: config.Hooks{Apply: "reload", SkipUnread: true}}
	planned.Rollout.AuthorFirst = true
	own := config.Tree{Name: "nginx", Path: "/x/nginx", Hooks: config.Hooks{Apply: "reload"}}
	own.TurnedOff.AuthorFirst = true

	got := Plan{Plan: kind.Plan{Trees: []config.Tree{planned}}}.SettingsFor([]config.Tree{own}, true)
	if want := [][2]string{{"trees.nginx.hooks.skip_unread", "true"}}; !slices.Equal(got, want) {
		t.Errorf("settings %q, want %q", got, want)
	}
}

func TestASetUpAfterARestoreKeepsWhatItIsNotGiven(t *testing.T) {
	planned := config.Tree{Name: "nginx", Path: "/x/nginx", Preset: "nginx", Hooks: config.Hooks{Apply: "reload"}}
	restored := []config.Tree{
		{Name: "nginx", Path: "/x/nginx", Preset: "nginx"},
		{Name: "certs", Path: "/x/letsencrypt", Preset: "certbot"},
		{Name: "other", Path: "/x/other", Preset: "certbot", Hooks: config.Hooks{Apply: "my own"}},
	}

	got := Plan{Trees: []config.Tree{planned}}.SettingsFor(restored, true)
	want := [][2]string{{"trees.nginx.hooks.apply", "reload"}, {"trees.certs.hooks.shared_with", "nginx"}}
	if !slices.Equal(got, want) {
		t.Errorf("settings %q, want %q", got, want)
	}
}
