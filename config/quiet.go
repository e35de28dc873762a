package config

import (
	"errors"
	"strings"
	"time"
)

// QuietTimes are the times of hooks.quiet. All are 0 if only evidence shows that a writer has finished.
type QuietTimes struct {
	Write, Removal time.Duration // without a write, after an edit and after a removal
	Busy           time.Duration // after which a file that changes constantly goes on
}

// AwaitsWriters reports whether edits in place wait until their writer has finished.
func (h Hooks) AwaitsWriters() bool {
	return h.Quiet != "" && h.Quiet != "0s" && (h.Apply != "" || h.SharedWith != "")
}

// AwaitsEvidence reports whether no time ends that wait, except for certificates and busy files.
func (h Hooks) AwaitsEvidence() bool { return h.AwaitsWriters() && h.Quiet == quietEvidence }

const (
	quietEvidence = "evidence"
	// formerQuiet is what `up` wrote into the settings up to version 1.5.0. Nobody has chosen it, so it stands for the default.
	formerQuiet = "3s,30s,10s"
)

// completeQuiet gives nginx and HAProxy their default. Without a pid file a reload cannot be seen, so edits would never go on.
func (t *Tree) completeQuiet() {
	h := &t.Hooks
	reloads := (t.Preset == "nginx" || t.Preset == "haproxy") && h.Apply != ""
	if reloads && (h.Quiet == formerQuiet || h.Quiet == "" && h.PIDFile != "") {
		h.Quiet = quietEvidence
	}
}

// chosenQuiet spells a value that a user sets so that it differs from formerQuiet.
func chosenQuiet(value string) string {
	if Typed(value) == formerQuiet {
		return strings.ReplaceAll(formerQuiet, ",", ", ")
	}
	return value
}

var errQuiet = errors.New(`is unknown: write three times above zero like 3s,30s,10s, or evidence, or 0s`)

// QuietTimes parses Quiet.
func (h Hooks) QuietTimes() (q QuietTimes, err error) {
	if h.Quiet == "" || h.Quiet == "0s" || h.Quiet == quietEvidence {
		return q, nil
	}
	words, times := strings.Fields(strings.ReplaceAll(h.Quiet, ",", " ")), []*time.Duration{&q.Write, &q.Removal, &q.Busy}
	if len(words) != len(times) {
		return q, errQuiet
	}
	for i, word := range words {
		d, err := ParseDuration(word)
		if err != nil || d <= 0 {
			return QuietTimes{}, errQuiet
		}
		*times[i] = d.Std()
	}
	return q, nil
}
