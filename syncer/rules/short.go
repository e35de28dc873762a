package rules

import (
	"time"

	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
)

// The values of Short.
const (
	ShortAll      = kind.ShortAll
	ShortCommands = kind.ShortCommands
)

// Style is the way in which a rollout releases a change.
type Style uint8

// The styles.
const (
	// FullRollout has the steps and the health period that an operator has configured.
	FullRollout Style = iota
	// ShortRollout releases a change to all gateways as soon as one that polls has confirmed it.
	ShortRollout
	// Trial releases a change to all gateways as soon as its author's gateway is healthy with it.
	Trial
)

// StyleOf returns the style of a rollout. The log stores only the rules.
func StyleOf(r manifest.RolloutRules) Style {
	switch {
	case r.AuthorFirst:
		return Trial
	case r == ShortRules():
		return ShortRollout
	}
	return FullRollout
}

// ShortRules returns the rules by which the log knows a ShortRollout.
func ShortRules() manifest.RolloutRules {
	return manifest.RolloutRules{Canary: 1, StepPercent: 100, HealthFor: time.Second}
}
