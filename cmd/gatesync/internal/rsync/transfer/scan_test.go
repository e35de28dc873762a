package transfer

import (
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/rsync/filter"
)

func runScript(t *testing.T, script string) string {
	t.Helper()
	out, err := exec.Command("bash", "-ec", script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.Join(strings.Fields(string(out)), " ")
}

// copyAndCount copies recursively, and counts the events by their kinds.
func copyAndCount(t *testing.T, o Options, key *Key) (map[What]int, error) {
	t.Helper()
	data, counts := t.TempDir(), map[What]int{}
	host := Host{DataDir: func(string) string { return data }, CacheFile: func(string) string { return "" }, key: key}
	o.Recursive, o.Links = true, true
	var mu sync.Mutex
	_, err := Local(t.Context(), o, host, func(e Event) {
		mu.Lock()
		defer mu.Unlock()
		counts[e.What]++
	})
	return counts, err
}

func TestSenderReadsOnlyWhatTheHostAllows(t *testing.T) {
	t.Chdir(t.TempDir())
	runScript(t, `mkdir -p in/d; touch in/d/f private; echo '- f' >rules; ln -s .. in/out; ln -s d in/near; ln -s ../rules in/far`)
	for _, c := range []struct {
		source   string
		o        Options
		want     string
		failures int
		ends     bool
	}{
		{source: "in", want: "in/d/f in/far in/near in/out"},
		{source: "in/out", want: "out"},
		{source: "in/near/f", o: Options{Relative: true}, want: "in/near/f"},
		{source: "in/", o: Options{CopyLinks: true}, want: "d/f near/f", failures: 2},
		{source: "in/far", o: Options{CopyLinks: true}, failures: 1},
		{source: "in/out/", failures: 1},
		{source: "in/", o: Options{Listed: true, Files: []string{"out/private", "d/f"}}, want: "f", failures: 1},
		{source: "in/out/in/d", o: Options{Relative: true}, failures: 1},
		{source: "in/d/", o: Options{Rules: []filter.Rule{{Pattern: "/rules", PerDirectory: true}}}, want: "f"},
		{source: "in/", o: Options{Rules: []filter.Rule{{Pattern: "far", PerDirectory: true}}}, ends: true},
	} {
		runScript(t, "rm -rf to; mkdir to")
		c.o.Sources, c.o.Destination = []string{c.source}, "to/"
		counts, err := copyAndCount(t, c.o, keyFor("in", "to"))
		got := runScript(t, `find to ! -type d -printf '%P\n' | sort`)
		if got != c.want || counts[Failed] != c.failures || c.ends != (err != nil) {
			t.Errorf("%+v: copied %q with %d failures: %v", c, got, counts[Failed], err)
		}
	}
}

func TestAPathThatIsTooLongStopsNothingElse(t *testing.T) {
	for _, prune := range []bool{false, true} {
		t.Chdir(t.TempDir())
		runScript(t, `n=$(printf %0250d 0); for top in from to; do (mkdir $top; cd $top; touch both $top
			for i in {1..18}; do mkdir $n; cd $n; done; touch deep); done`)
		counts, err := copyAndCount(t, Options{Sources: []string{"from/"}, Destination: "to", Delete: true, PruneEmpty: prune}, nil)
		if got := runScript(t, `find to -type f -printf '%f\n' | sort`); got != "both deep from" || counts[Failed] != 1 || err != nil {
			t.Errorf("-m %t leaves %q with %d failures: %v", prune, got, counts[Failed], err)
		}
	}
}

func TestReservedNamesOfTheUserGetAWarning(t *testing.T) {
	t.Chdir(t.TempDir())
	runScript(t, `mkdir -p own/{tree/.gatesync,.gatesync-tree,.gatesync-copy-1} user/{foo,.gatesync-foo}; touch user/.gatesync-{bar,foo/f}`)
	for source, want := range map[string]int{"own": 0, "user": 2, "user/.gatesync-foo": 1} {
		counts, err := copyAndCount(t, Options{Sources: []string{source}, Destination: "to/"}, nil)
		if counts[Warned] != want || counts[Failed] != 0 || err != nil {
			t.Errorf("%s: events %v, want %d warnings: %v", source, counts, want, err)
		}
	}
}
