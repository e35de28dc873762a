package cli

import (
	"strings"
	"testing"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/top"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/work"
	"github.com/gatesync/gatesync/internal/trees/content"
	"github.com/gatesync/gatesync/node/status"
)

func TestFoldKeepsWordsAndCommandsWhole(t *testing.T) {
	for long, want := range map[string]string{
		"a  b    c\n\n":           "a  b    c\n\n",
		"  ! one two three":       "  ! one two\n    three",
		"key   one two":           "key   one\n      two",
		"Run `gatesync held -h`.": "Run\n  `gatesync held -h`.",
		"日本語 日本語":                 "日本語\n  日本語",
	} {
		if got := top.Fold(long, 12); got != want {
			t.Errorf("%q becomes %q, want %q", long, got, want)
		}
	}
}

func TestVerdictHasTheColourOfItsLevel(t *testing.T) {
	for verdict, style := range map[string]string{"OK: a": "32", "WARNING: a": "33", "PROBLEM: a": "31"} {
		if got := paintStatus(verdict + "\nOK: a tree"); got != "\x1b[1;"+style+"m"+verdict+"\x1b[0m\nOK: a tree" {
			t.Errorf("%q", got)
		}
	}
}

func TestProgressShowsTheSlowestSyncWhileItAdvances(t *testing.T) {
	var out strings.Builder
	show := (&app{Program: Program{Stderr: &out}}).syncProgress()
	member := func(name, what string, left float64) status.MemberStatus {
		job := work.Status{What: what, Done: work.Amount{Bytes: 10}, Total: work.Amount{Bytes: 90}, SecondsLeft: left}
		return status.MemberStatus{Name: name, Alive: true, Work: []work.Status{job}}
	}
	all := []status.MemberStatus{member("gw1", "backup", 50), member("gw2", content.Fetching, 8), member("gw3", content.Fetching, 2)}
	if !show(all...) || show() || show(all...) || out.String() != "gw2: fetch content: 10 B of 90 B, 8 s left\n" {
		t.Errorf("only the first call should advance and print: %q", out.String())
	}
}

func TestJoinWaitsForATreeWithoutHooks(t *testing.T) {
	for applied, want := range map[uint64]bool{0: false, 4: false, 5: true} {
		s := status.Status{CaughtUp: true, Revision: 5, Trees: []status.TreeStatus{{Name: "site", Applied: applied}}}
		if got := firstLoadEnded(s, config.Tree{Name: "site"}); got != want {
			t.Errorf("at revision %d of 5: %t", applied, got)
		}
	}
}
