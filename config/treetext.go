package config

import (
	"strings"

	"github.com/gatesync/gatesync/config/setting"
)

// Settings returns the hooks that are set, as lines of a settings file.
func (h Hooks) Settings() []string {
	return settingLines(h, "check", "apply", "health", "switch", "pid_file", "shared_with", "reload_on", "quiet", "skip_unread",
		"health_after", "health_within", "health_every", "timeout", "privileged")
}

// settingLines returns those keys of a group that are set, as lines of a settings file.
func settingLines[G Hooks | Tree](group G, keys ...string) (lines []string) {
	for _, key := range keys {
		if value := setting.Field(&group, key); !value.IsZero() {
			lines = append(lines, key+": "+inYAML(value, quote))
		}
	}
	return lines
}

// Settings returns the path, the rules, the owner and the hooks of a tree, as lines of a settings file.
func (t Tree) Settings() []string {
	lines := []string{"path: " + quote(t.Path), "preset: " + quote(t.Preset)}
	if len(t.Ignore) > 0 {
		lines = append(lines, "ignore:")
		lines = append(lines, strings.Split(items(t.Ignore, "  "), "\n")...)
	}
	lines = append(lines, settingLines(t, "owner")...)
	lines = append(lines, t.StandbySettings()...)
	for i, line := range t.Hooks.Settings() {
		if i == 0 {
			lines = append(lines, "hooks:")
		}
		lines = append(lines, "  "+line)
	}
	if t.Rollout.AuthorFirst {
		lines = append(lines, "rollout:", "  author_first: true")
	}
	return lines
}
