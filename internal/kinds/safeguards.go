package kinds

import (
	"cmp"
	"fmt"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/config/setting"
)

const (
	// A gateway that reloads on command serves new files at once, so it gets little time to become healthy.
	reloadingHealthWithin = config.Duration(5 * time.Second)
	reloadingHealthEvery  = config.Duration(5 * time.Second)
	pollingHealthEvery    = config.Duration(15 * time.Second)
)

// WithSafeguards returns a tree with the settings that keep a mistake on its machine. It keeps the values that are set.
func WithSafeguards(t config.Tree) config.Tree {
	h, every := &t.Hooks, pollingHealthEvery
	if Reloads(t.Preset) && h.Apply != "" {
		t.Rollout.AuthorFirst, every = true, reloadingHealthEvery
		h.Quiet, h.SkipUnread = cmp.Or(h.Quiet, "evidence"), true
		if h.Health != "" {
			h.HealthWithin = cmp.Or(h.HealthWithin, reloadingHealthWithin)
		}
	}
	if h.Health != "" {
		h.HealthEvery = cmp.Or(h.HealthEvery, every)
	}
	return t
}

// Additions returns the keys and values of the hooks, the rollout and the owner that are set in want and not in have.
func Additions(have, want config.Tree) (settings [][2]string) {
	prefix := "trees." + have.Name + "."
	for _, group := range []string{"hooks", "rollout"} {
		had, wanted := setting.Field(&have, group), setting.Field(&want, group)
		for i := range wanted.NumField() {
			if had.Field(i).IsZero() && !wanted.Field(i).IsZero() {
				key := prefix + group + "." + wanted.Type().Field(i).Tag.Get("yaml")
				settings = append(settings, [2]string{key, fmt.Sprint(wanted.Field(i))})
			}
		}
	}
	if have.Owner == "" && want.Owner != "" {
		settings = append(settings, [2]string{prefix + "owner", want.Owner})
	}
	return settings
}
