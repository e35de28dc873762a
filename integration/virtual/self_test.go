package virtual

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/vcluster"
)

func TestOracleNoticesSabotage(t *testing.T) {
	t.Parallel()
	vcluster.Run(t, func(t *testing.T, c *vcluster.Cluster) {
		if err := c.Form(vcluster.Plain, 1); err != nil {
			t.Fatal(err)
		}
		o, n := newOracle(c), c.Nodes()[0]
		s := &session{play: &play{Cluster: c, oracle: o}, node: n}
		o.settled()
		stop := o.watch()
		s.run(line{node: n.Name, steps: [][]string{{"publish", "files/a", "old"}, {"publish", "files/a", "new"}, {"sleep", "3s"}}})
		if err := n.Write("files/a", contentOf("files/a", "old")); err != nil { // the oracle does not learn of this
			t.Error(err)
		}
		time.Sleep(2 * lookInterval)
		stop()
		o.holdLock(n)()
		o.holdLock(n)
		o.holdLock(n)
		unwritten := func(file string) *write {
			w := &write{node: n, file: file, text: "one", content: "one"}
			o.edited(w, "")
			return w
		}
		o.acknowledge([]*write{unwritten("files/b")}, time.Now(), c.Gateways())
		unwritten("files/c")
		o.settled()
		if err := n.Write("files/d", vcluster.Harmful); err != nil || s.converges() {
			t.Errorf("the cluster settles with a bad file (%v)", err)
		}
		var broken []rule
		for _, v := range o.violations {
			broken = append(broken, v.rule)
		}
		if want := []rule{ruleKept, ruleOneHolder, ruleRuns, ruleInnocent, ruleBad}; !slices.Equal(broken, want) {
			t.Errorf("the oracle reports %q, want %q", broken, want)
		}
	})
}

func TestOracleAcceptsAnEditDuringItsLook(t *testing.T) {
	t.Parallel()
	vcluster.Run(t, func(t *testing.T, c *vcluster.Cluster) {
		if err := c.Form(vcluster.Plain, 1); err != nil {
			t.Fatal(err)
		}
		o, n := newOracle(c), c.Nodes()[0]
		s := &session{play: &play{Cluster: c, oracle: o}, node: n}
		o.settled()
		var looking sync.WaitGroup
		for i := range 200 {
			looking.Go(func() {
				for range 5 {
					o.look(n, true)
				}
			})
			if err := s.edit("files/a", strconv.Itoa(i)); err != nil {
				t.Error(err)
			}
		}
		looking.Wait()
		for _, v := range o.violations {
			t.Error(v)
		}
	})
}

func TestEachLimitIsDocumented(t *testing.T) {
	manual := strings.Fields(readFile(t, "../../docs/reference/limits.md"))
	for _, name := range declaredExcuses(t, "limit") {
		sentence := limitSentences()[name]
		if sentence == "" || !strings.Contains(strings.Join(manual, " "), sentence) {
			t.Errorf("the page of limits does not say %q, so the oracle may not accept the limit %s", sentence, name)
		}
	}
}

// declaredExcuses returns the excuses whose constants begin with a prefix.
func declaredExcuses(t *testing.T, prefix string) (names []excuse) {
	t.Helper()
	declaration := regexp.MustCompile(`\t` + prefix + `\w+ +excuse = "(.*)"`)
	for _, match := range declaration.FindAllStringSubmatch(readFile(t, "excuses_test.go"), -1) {
		names = append(names, excuse(match[1]))
	}
	if len(names) == 0 {
		t.Fatalf("no excuse begins with %q", prefix)
	}
	return names
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestSeedGivesOneValidScript(t *testing.T) {
	clusters := map[string]bool{}
	for seed := range uint64(100) {
		script := generate(seed)
		lines, err := parse(script)
		if err != nil || generate(seed) != script {
			t.Fatalf("seed %d: %v\n%s", seed, err, script)
		}
		clusters[strings.Join(lines[0].steps[0], " ")] = true
	}
	if len(clusters) != 15 {
		t.Errorf("want five shapes with three kinds of gateway each, got %v", clusters)
	}
}

func TestWrongScript(t *testing.T) {
	const first = "cluster plain 2\n"
	for script, want := range map[string]string{
		"# nothing":                  "is empty",
		"gw1: off":                   "line 1: a script begins",
		first + "gw1: of":            `line 2: "of" is none of the steps`,
		first + "gw1: off &":         `line 2: "off" is none of the steps`,
		first + "gw1: write files/a": "line 2: usage: write FILES TEXT",
		first + "gw1: off;":          "line 2: cannot read",
	} {
		if _, err := parse(script); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", script, err, want)
		}
	}
}
