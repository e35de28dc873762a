package target_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/fallback/target"
)

// pushStory pushes from several senders to one target.
type pushStory struct {
	*fixture
	folders map[string]string
}

// pushAs pushes some files. A sender is "name:…", "cluster:…", or the key of a folder. The first two use a new folder each time.
func (s pushStory) pushAs(sender, files string) target.Summary {
	s.t.Helper()
	s.opts.Sender, s.opts.Cluster = "", ""
	switch kind, name, _ := strings.Cut(sender, ":"); kind {
	case "name":
		s.opts.Sender = name
	case "cluster":
		s.opts.Cluster = name
	}
	if s.folders[sender] == "" || strings.Contains(sender, ":") {
		s.folders[sender] = s.t.TempDir()
	}

	s.src = s.folders[sender]
	must(s.t, os.RemoveAll(s.src), os.Mkdir(s.src, 0o755))
	for _, file := range strings.Fields(files) {
		name, _, _ := strings.Cut(file, "=")
		write(s.t, s.src, map[string]string{name: file})
	}
	sum, err := s.push()
	must(s.t, err)
	return sum
}

func (s pushStory) filesAtTarget() string {
	names := slices.Sorted(maps.Keys(read(s.t, s.dst)))
	return strings.Join(slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "/") }), " ")
}

func remarks(sum target.Summary) string {
	var all []string
	for _, l := range sum.Lines {
		all = append(all, l.What+":"+string(l.Path))
	}
	return strings.Join(all, " ")
}

func TestWhoseFilesAPushDeletes(t *testing.T) {
	type push struct{ sender, files, remarks, after string }
	const forgetSenders = "an earlier version has filled the target"
	for name, story := range map[string][]push{
		"two teams": {
			{"orders", "o1 o2 o3", "", "o1 o2 o3"},
			{"billing", "b", "held:o1 held:o2 held:o3", "b o1 o2 o3"},
			{"orders", "o1 o2", "other:b", "b o1 o2"},
			{"billing", "b", "other:o1", "b o1 o2"},
		},
		"two teams with a common file": {
			{"orders", "common o", "", "common o"},
			{"billing", "b common", "held:o", "b common o"},
			{"orders", "o", "other:b", "b common o"},
			{"billing", "b", "other:o", "b o"},
		},
		"two teams with folders of one shape": {
			{"orders", "orders/a orders/b", "", "orders/a orders/b"},
			{"name:billing", "billing/a billing/b", "other:orders/a", "billing/a billing/b orders/a orders/b"},
		},
		"one team overwrites the file of another": {
			{"name:orders", "common=1 o", "", "common o"},
			{"name:billing", "common=2", "kept:common other:o", "common o"},
		},
		"a pipeline on new machines": {
			{"run1", "a b c_1.0.car", "", "a b c_1.0.car"},
			{"run2", "a=2 b c_1.0.car d", "", "a b c_1.0.car d"},
			{"run3", "a=2 c_1.1.car d", "held:b held:c_1.0.car", "a b c_1.0.car c_1.1.car d"},
		},
		"a pipeline that gets a name with a new version": {
			{"run1", "a c_1.0.car", "", "a c_1.0.car"},
			{"name:p", "a c_1.1.car", "deleted:c_1.0.car", "a c_1.1.car"},
		},
		"a cluster with most files of a folder": {
			{"orders", "a b c", "", "a b c"},
			{"cluster:1", "a b", "held:c", "a b c"},
		},
		"a pipeline beside a team": {
			{"run1", "a b c", "", "a b c"},
			{"name:team", "t", "other:a", "a b c t"},
			{"run2", "a b c", "other:t", "a b c t"},
			{"run2", "a b", "other:t", "a b t"},
		},
		"a pipeline that gets a name": {
			{"run1", "a b c", "", "a b c"},
			{"name:p", "a b c", "", "a b c"},
			{"name:p", "a d e", "", "a d e"},
		},
		"a name keeps files that look like another's": {
			{"name:p", "a b c", "", "a b c"},
			{"run1", "a b", "held:c", "a b c"},
		},
		"members of a cluster, and a team": {
			{"cluster:1", "a b c", "", "a b c"},
			{"name:team", "t", "other:a", "a b c t"},
			{"cluster:1", "a d", "other:t", "a d t"},
			{"cluster:2", "a d x", "other:t", "a d t x"},
			{"cluster:1", "a d", "other:t other:x", "a d t x"},
		},
		"one sender after an upgrade": {
			{"orders", "a b c", "", "a b c"},
			{sender: forgetSenders},
			{"orders", "a b", "held:c", "a b c"},
			{"orders", "a", "held:c", "a c"},
		},
		"teams with the same connectors": {
			{"orders", "c1 c2 o_1.0", "", "c1 c2 o_1.0"},
			{"billing", "b c1 c2", "held:o_1.0", "b c1 c2 o_1.0"},
			{"orders", "c1 c2 o_1.1", "other:b", "b c1 c2 o_1.1"},
			{"billing", "b c1 c2", "other:o_1.1", "b c1 c2 o_1.1"},
			{"orders", "c1 c2 o_1.2", "other:b", "b c1 c2 o_1.2"},
			{"billing on a new machine", "b c1 c2", "other:o_1.2", "b c1 c2 o_1.2"},
			{"stock", "c1 c2 s", "held:b held:o_1.2", "b c1 c2 o_1.2 s"},
		},
		"a large team and a small one with the same connectors": {
			{"orders", "c1 c2 o1 o2", "", "c1 c2 o1 o2"},
			{"billing", "b c1 c2", "held:o1 held:o2", "b c1 c2 o1 o2"},
			{"orders", "c1 c2 o1", "other:b", "b c1 c2 o1"},
			{"billing", "b c1 c2", "other:o1", "b c1 c2 o1"},
		},
		"a named team with the connectors of another": {
			{"orders", "c1 c2 o", "", "c1 c2 o"},
			{"name:billing", "b c1 c2", "other:o", "b c1 c2 o"},
			{"orders", "c1 c2 o", "other:b", "b c1 c2 o"},
		},
		"named teams that upgrade a connector in turn": {
			{"name:orders", "c_1.0 o", "", "c_1.0 o"},
			{"name:billing", "b c_1.0", "other:o", "b c_1.0 o"},
			{"name:orders", "c_1.1 o", "other:b", "b c_1.0 c_1.1 o"},
			{"name:billing", "b c_1.1", "other:o", "b c_1.1 o"},
		},
		"a pipeline on two agents that adds and drops files": {
			{"agent1", "a b c", "", "a b c"},
			{"agent2", "a b d", "held:c", "a b c d"},
			{"agent1", "a b e", "other:d", "a b d e"},
		},
		"a pipeline that gets a name and drops a file": {
			{"run1", "a b c", "", "a b c"},
			{"name:p", "a b", "held:c", "a b c"},
		},
		"a hot fix": {
			{"name:ci", "o_1.0 s", "", "o_1.0 s"},
			{"hand", "o_1.0=fixed", "kept:o_1.0 held:s", "o_1.0 s"},
			{"name:ci", "o_1.1 s", "held:o_1.0", "o_1.0 o_1.1 s"},
			{"name:ci", "o_1.1 s", "held:o_1.0", "o_1.0 o_1.1 s"},
		},
		"a hot fix with a version of its own": {
			{"name:ci", "o_1.0 s", "", "o_1.0 s"},
			{"hand", "o_1.0.1", "held:o_1.0 held:s", "o_1.0 o_1.0.1 s"},
			{"name:ci", "o_1.1 s", "held:o_1.0.1", "o_1.0.1 o_1.1 s"},
			{"name:ci", "o_1.1 s", "held:o_1.0.1", "o_1.0.1 o_1.1 s"},
		},
		"two jobs in one folder": {
			{"workspace", "o s", "", "o s"},
			{"workspace", "b", "held:o held:s", "b o s"},
			{"workspace", "o s", "deleted:b", "o s"},
		},
		"a name after an upgrade": {
			{"both", "b o1 o2 o_1.0", "", "b o1 o2 o_1.0"},
			{sender: forgetSenders},
			{"name:orders", "o1 o2 o_1.1", "held:b deleted:o_1.0", "b o1 o2 o_1.1"},
			{"name:billing", "b", "other:o1", "b o1 o2 o_1.1"},
			{"name:orders", "o1 o_1.1", "other:b", "b o1 o_1.1"},
		},
		"an upgrade after a held push of another team": {
			{"both", "o1 o2 o3", "", "o1 o2 o3"},
			{"both", "b", "held:o1 held:o2 held:o3", "b o1 o2 o3"},
			{sender: forgetSenders},
			{"orders", "o1 o2 o3", "held:b", "b o1 o2 o3"},
		},
		"two teams after an upgrade": {
			{"both", "b o1 o2 o3", "", "b o1 o2 o3"},
			{sender: forgetSenders},
			{"billing", "b", "held:o1 held:o2 held:o3", "b o1 o2 o3"},
			{"orders", "o1 o2 o3", "held:b", "b o1 o2 o3"},
			{"billing", "b", "other:o1", "b o1 o2 o3"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := pushStory{newFixture(t), map[string]string{}}
			for i, p := range story {
				if p.sender == forgetSenders {
					must(t, os.Remove(filepath.Join(s.data, "trees/server/senders.json")))
					continue
				}
				sum := s.pushAs(p.sender, p.files)
				if got, there := remarks(sum), s.filesAtTarget(); got != p.remarks || there != p.after {
					t.Fatalf("push %d says %q and leaves %q, want %+v", i, got, there, p)
				}
			}
		})
	}
}

func TestAdviceToDeleteSaysWhoseFilesGo(t *testing.T) {
	s := pushStory{newFixture(t), map[string]string{}}
	s.pushAs("name:orders", "o")
	write(t, s.dst, map[string]string{"by-hand": "x"})

	for _, sender := range []string{"billing", "name:stock"} {
		sum := s.pushAs(sender, "b")
		for _, l := range sum.Lines {
			if !strings.Contains(l.Why, "orders") {
				t.Errorf("%s: %+v", sender, l)
			}
		}
		if len(sum.Lines) != 2 {
			t.Errorf("%s: %+v", sender, sum.Lines)
		}
	}

	s.opts.Delete = target.DeleteYes
	if got := remarks(s.pushAs("name:stock", "b")); got != "kept:by-hand deleted:o" || s.filesAtTarget() != "b" {
		t.Errorf("--delete=yes says %q, and leaves %q", got, s.filesAtTarget())
	}
}

func TestOnlyAPushWithoutANameIsAdvisedToTakeOne(t *testing.T) {
	for sender, isAdvised := range map[string]bool{"workspace": true, "name:ci": false} {
		s := pushStory{newFixture(t), map[string]string{}}
		s.pushAs(sender, "orders stock")
		sum := s.pushAs(sender, "billing")
		if sum.Held() != 2 || strings.Contains(sum.Lines[0].Why, "--sender") != isAdvised {
			t.Errorf("%s: %+v", sender, sum.Lines)
		}
	}
}

func TestAccountsThatShareADirectoryKnowItsSenders(t *testing.T) {
	s := pushStory{newFixture(t), map[string]string{}}
	must(t, os.Mkdir(s.dst, 0o755), os.Chmod(s.dst, 0o775))
	first, second := s.data, t.TempDir()

	s.pushAs("name:orders", "o1 o2 o3")
	s.data = second
	s.pushAs("name:billing", "b")
	s.pushAs("name:orders", "o1 o2 o3 o4")
	s.data = first
	if got := remarks(s.pushAs("name:orders", "o1 o2 o3")); got != "other:b" || s.filesAtTarget() != "b o1 o2 o3" {
		t.Errorf("it says %q, and leaves %q", got, s.filesAtTarget())
	}
}
