package overview

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/internal/report/doctor"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func cluster(change func(*status.Status)) status.Status {
	s := status.Status{
		Node: status.NodeStatus{ID: "a", Name: "gw1"}, Leader: "a", Quorum: true, Revision: 7, Voters: 3, VotersAlive: 3,
		Trees: []status.TreeStatus{{Name: "server", Applied: 7}}, Data: status.DataStatus{Path: diagnosis.DefaultDataDir},
	}
	for _, n := range []string{"a", "b", "c"} {
		s.Members = append(s.Members, status.MemberStatus{ID: n, Name: "gw-" + n, Alive: true, Votes: true, Applied: 7})
	}
	change(&s)
	return s
}

func TestJudge(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		change  func(*status.Status)
		remarks []Remark
		want    Verdict
	}{
		"well": {change: func(*status.Status) {}, want: Verdict{Level: Well, Title: "All is well"}},
		"held": {
			change: func(s *status.Status) { s.Trees[0].Held = 3 },
			want:   Verdict{Level: Problem, Title: "Tree server: 3 paths held on this node", Command: "gatesync held"},
		},
		"another data directory": {
			change: func(s *status.Status) { s.Trees[0].Rejected, s.Data.Path = 1, "/srv/gate sync" },
			want: Verdict{
				Level: Problem, Title: "Tree server: the gateway here rejected 1 file", Command: "gatesync held --data-dir '/srv/gate sync'",
			},
		},
		"one is down": {
			change: func(s *status.Status) { s.Members[2].Alive, s.VotersAlive = false, 2 },
			want:   Verdict{Level: Problem, Title: "gw-c is down", Command: diagnosis.StartDaemon, On: "gw-c"},
		},
		"one has a successor": {
			change: func(s *status.Status) {
				s.Members[1].ID, s.Members[2].ID, s.Members[2].Alive, s.Members[2].AnsweredBy = "n-2", "n-3", false, "n-2"
			},
			want: Verdict{Level: Problem, Title: "gw-c was replaced by gw-b", Command: "gatesync status", On: "gw-b"},
		},
		"a conflict is less urgent": {
			change: func(s *status.Status) { s.Members[2].Alive, s.Trees[0].Conflicts = false, 1 },
			want:   Verdict{Level: Problem, Title: "gw-c is down", Command: diagnosis.StartDaemon, On: "gw-c"},
		},
		"a conflict hides no gateway without traffic": {
			change: func(s *status.Status) {
				s.Trees[0].Conflicts, s.Members[1].Conflicts, s.Members[2].Unready = 1, 1, "files are missing"
			},
			want: Verdict{Level: Warning, Title: "gw-c is not ready, so its /serving answers 503", Command: "gatesync status --node gw-c"},
		},
		"no majority": {
			change: func(s *status.Status) {
				s.Members[1].Alive, s.Members[2].Alive, s.VotersAlive, s.Quorum = false, false, 1, false
			},
			want: Verdict{Level: Problem, Title: "No quorum: nothing can be committed", Command: diagnosis.StartDaemon, On: "gw-b"},
		},
		"election": {
			change: func(s *status.Status) { s.Quorum = false },
			want:   Verdict{Level: Problem, Title: "No leader: nothing can be committed until one is elected", Command: "gatesync status"},
		},
		"a rollout": {
			change: func(s *status.Status) {
				s.Rollouts = []status.RolloutStatus{{Tree: "server", From: 7, To: 7,
					Nodes: []status.RolloutNode{{Name: "gw-a", State: "healthy"}, {Name: "gw-b", State: "waiting"}}}}
			},
			want: Verdict{Level: Well, Title: "Tree server: the rollout of revision 7 is running", Command: "gatesync rollout"},
		},
		"a remark of the caller is not taken apart": {
			change:  func(*status.Status) {},
			remarks: []Remark{{doctor.Warning, "", "old node: `gatesync remove x`"}},
			want:    Verdict{Level: Warning, Title: "Old node: `gatesync remove x`"},
		},
	} {
		got := Judge(cluster(c.change), c.remarks, now)
		got.Text = ""
		if got != c.want {
			t.Errorf("%s:\n%+v, want\n%+v", name, got, c.want)
		}
	}
}

// A command that decides about one reason must not decide about another one.
func TestCommandsForHeldPaths(t *testing.T) {
	const list = "gatesync held --all"
	one := []*pb.HeldItem{{Tree: "server", Path: []byte("-x y"), Guard: "mass-delete", Why: "many"}}
	commands := func(items []*pb.HeldItem) (out []string) {
		for _, w := range waiting(cluster(func(*status.Status) {}), items, nil) {
			for _, way := range w.Ways {
				out = append(out, way.Command)
			}
		}
		return out
	}
	if got, want := commands(one), []string{list, "gatesync restore './-x y'", "gatesync approve './-x y'"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	more := slices.Concat(one, one, []*pb.HeldItem{{Tree: "server", Path: []byte("b"), Guard: "joiner", Why: "new"}})
	if got, want := commands(more), []string{list, list, "gatesync restore b", "gatesync approve b"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// A shell reads every quoted name as that name.
func TestQuotedNamesReachTheCommand(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip("needs bash")
	}
	var names, words []string
	for range 300 {
		name := strings.ReplaceAll(rapid.OneOf(rapid.String(), rapid.StringMatching(`[ -~]{1,12}`), rapid.Map(rapid.SliceOf(rapid.Byte()), func(b []byte) string { return string(b) })).Example(), "\x00", "")
		names, words = append(names, name), append(words, Quote(name))
	}
	out, err := exec.Command(bash, "-c", `printf '%s\0' `+strings.Join(words, " ")).Output()
	if err != nil {
		t.Fatal(err)
	}
	for i, got := range strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00") {
		if got != names[i] {
			t.Errorf("%q is quoted as %s, which is %q", names[i], words[i], got)
		}
	}
}

func TestTheFirstImportIsNotNamedAfterAFile(t *testing.T) {
	for number, want := range map[uint64]string{1: "first import", 2: "conf.d"} {
		r := Revision{Number: number, Added: 20, Paths: []Path{{"+", "conf.d"}}}
		if got := r.Title(); got != want {
			t.Errorf("revision %d: got %q, want %q", number, got, want)
		}
	}
}

func TestALaterTreeHasAFirstImportToo(t *testing.T) {
	for entries, want := range map[int]string{22: "first import", 23: "live"} {
		paths := []Path{{"+", "live"}}
		list := []Revision{
			{Number: 43, Tree: "certs", Added: 9, Paths: paths},
			{Number: 42, Tree: "certs", Added: 3, Deleted: 1, Paths: paths},
			{Number: 41, Tree: "nginx", Added: 5, Paths: paths},
			{Number: 40, Tree: "certs", Added: 20, Paths: paths},
		}

		markImport(list, status.TreeStatus{Name: "certs", Applied: 42, Entries: entries})
		for i, title := range []string{"live", "live", "live", want} {
			if got := list[i].Title(); got != title {
				t.Errorf("%d entries, revision %d: got %q, want %q", entries, list[i].Number, got, title)
			}
		}
	}
}
