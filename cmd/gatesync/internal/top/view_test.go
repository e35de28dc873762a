package top

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/mattn/go-runewidth"
	"pgregory.net/rapid"

	"github.com/gatesync/gatesync/internal/report/doctor"
	"github.com/gatesync/gatesync/internal/report/overview"
	"github.com/gatesync/gatesync/node/status"
)

var update = flag.Bool("update", false, "rewrite the golden file")

func exampleOverview() *overview.Overview {
	now := time.Unix(1_800_000_000, 0)
	seen := now.Add(-11 * time.Minute)
	o := &overview.Overview{
		At: now,
		Status: status.Status{
			Node: status.NodeStatus{ID: "n-1", Name: "gw1"}, Leader: "n-2", Quorum: true, CaughtUp: true, Revision: 1204,
			Members: []status.MemberStatus{
				{ID: "n-1", Name: "gw1", Alive: true, Applied: 1204}, {ID: "n-2", Name: "gw2", Alive: true, Applied: 1204},
				{ID: "n-3", Name: "gw3", Alive: true, Applied: 1180}, {ID: "n-4", Name: "gw4", LastSeen: &seen},
			},
			Trees:    []status.TreeStatus{{Name: "server", Path: "/opt/gateway/conf", Files: 2314, Bytes: 61 << 20, Applied: 1204, Held: 32}},
			LastHour: &status.LastHour{StepSeconds: 30},
		},
		Waiting: []overview.Waiting{{Tree: "server", What: "held", Why: "32 files were deleted within a minute", Count: 32,
			Paths: []string{"api/a\x1b[2J.xml", "api/b.xml"},
			Ways:  []overview.Way{{Command: "gatesync restore --tree server", Does: "puts the cluster's files back here"}}}},
		Remarks: []overview.Remark{{Severity: doctor.Warning, Subject: "tree server", Text: "a remark of the caller"}},
		Latest: []overview.Revision{
			{Number: 1204, Time: now.Add(-3 * time.Minute), Node: "gw2", Changed: 1, Paths: []overview.Path{{Sign: "~", Name: "api/orders.xml"}}},
			{Number: 999, Time: now.Add(-3 * time.Hour), Node: "gw1", Message: "new limits", Added: 2, Deleted: 1},
		},
	}
	for i := range 60 {
		o.Status.LastHour.Steps = append(o.Status.LastHour.Steps,
			status.HourStep{ReceivedBytes: uint64(i % 20 * 1e5), LagSeconds: float64(i / 50)})
	}
	o.Verdict = overview.Judge(o.Status, o.Remarks, o.At)
	return o
}

func TestTopView(t *testing.T) {
	var b strings.Builder
	for _, l := range draw(exampleOverview(), 80) {
		fmt.Fprintln(&b, l.paint(false))
	}
	const file = "testdata/top.txt"
	if *update {
		if err := os.WriteFile(file, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(file); err != nil || b.String() != string(want) {
		t.Errorf("%s differs (%v); go test -update rewrites it. Have:\n%s", file, err, &b)
	}
}

// No name reaches the terminal as a command, and no line is wider than the terminal.
func TestTopLinesAreSafe(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := exampleOverview()
		text := rapid.Map(rapid.SliceOf(rapid.Byte()), func(b []byte) string { return string(b) }).Draw(t, "text")
		o.Waiting[0].Why, o.Waiting[0].Paths[0], o.Latest[0].Message, o.Status.Members[3].Name, o.Remarks[0].Text = text, text, text, text, text
		width := rapid.IntRange(20, 200).Draw(t, "width")
		for _, l := range draw(o, width) {
			l = l.cut(width)
			got := l.paint(false)
			if strings.ContainsFunc(got, func(r rune) bool { return !unicode.IsPrint(r) }) || runewidth.StringWidth(got) > width {
				t.Fatalf("%q in %d columns", got, width)
			}
		}
	})
}
