package config

import "strings"

// Settings returns the hooks that are set, as lines of a settings file.
func (h Hooks) Settings() (lines []string) {
	for _, s := range [][2]string{
		{"check", h.Check}, {"apply", h.Apply}, {"health", h.Health}, {"switch", h.Switch}, {"pid_file", h.PIDFile},
		{"shared_with", h.SharedWith}, {"reload_on", h.ReloadOn},
	} {
		if s[1] != "" {
			lines = append(lines, s[0]+": "+quote(s[1]))
		}
	}
	for i, d := range []Duration{h.HealthAfter, h.HealthWithin, h.HealthEvery, h.Timeout} {
		if d != 0 {
			lines = append(lines, []string{"health_after", "health_within", "health_every", "timeout"}[i]+": "+d.String())
		}
	}
	if h.Privileged {
		lines = append(lines, "privileged: true")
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
	if t.Owner != "" {
		lines = append(lines, "owner: "+quote(t.Owner))
	}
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
