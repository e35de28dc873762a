package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// treeOperation is something that a user or a fault does to a tree. TestTreePairs and TestTreeDriver run all of them.
type treeOperation struct {
	name  string
	begin func(s *site, r *treeRound)
}

func treeOperations() []treeOperation {
	return []treeOperation{
		{"rules", changeRules}, {"remove", removeTree}, {"move", moveTree},
		{"rescue", func(s *site, r *treeRound) { r.loseMount(s); moveTree(s, r) }},
		{"failover", func(s *site, r *treeRound) {
			r.loseMount(s)
			r.linger(func() bool { return s.directory() == s.standby() })
		}},
		{"deploy-steps", deployInSteps}, {"deploy", deployByCommand}, {"hold", holdTree},
	}
}

// treeRound is a few operations that overlap.
type treeRound struct {
	sites    []*site
	faults   bool // a kill or a lost mount may have ended hooks
	removals bool
	ends     []func() // wait for the commands, and check what they have said
	later    []func() // checks for when all sites are equal again
	codes    map[string]int
}

// overlapTime is how long an operation gets before the next one begins. No result depends on it.
const overlapTime = 2 * time.Second

func (r *treeRound) linger(enough func() bool) {
	for end := time.Now().Add(overlapTime); !enough() && time.Now().Before(end); {
		_ = sleep(r.sites[0].t.Context(), 200*time.Millisecond) // the loop has its own end
	}
}

func (r *treeRound) loseMount(s *site) {
	r.faults = true
	s.loseMount()
}

// start runs a command beside the test until it has ended or got its turn. check gets its answer at the end of the round.
func (r *treeRound) start(s *site, name string, command func() answer, check func(answer)) {
	ended, before := make(chan answer, 1), s.state().Operation
	go func() { ended <- command() }()
	r.linger(func() bool { return len(ended) > 0 || s.state().Operation != before })
	r.ends = append(r.ends, func() {
		select {
		case a := <-ended:
			s.t.Logf("%s: %s: exit code %d %s", s.name, name, a.code, strings.TrimSpace(a.stderr))
			r.codes[fmt.Sprint(name, "=", a.code)]++
			check(a)
		case <-time.After(patient(2 * time.Minute)):
			s.t.Fatalf("%s: %s does not end:\n%s", s.name, name, s.ask("status").stdout)
		}
	})
}

// slowHooks starts a run of apply that lasts until the end of the round.
func (r *treeRound) slowHooks(s *site) {
	write(s.t, s.home, "slow", "")
	write(s.t, s.tree, s.name+".xml", s.unique("edit"))
	r.linger(func() bool { return strings.HasSuffix(content(s.home, "runs"), "began\n") })
}

func newTreeRound(sites []*site, codes map[string]int) *treeRound {
	sites[0].waits()
	for _, s := range sites {
		write(s.t, s.home, "runs", "")
	}
	return &treeRound{sites: sites, codes: codes}
}

// finish lets all operations end. Then the trees must replicate, and that of one site must fail over.
func (r *treeRound) finish(failing *site) {
	for _, s := range r.sites {
		remove(s.t, s.home, "slow")
	}
	for _, end := range r.ends {
		end()
	}
	for _, s := range r.sites {
		remove(s.t, s.home, "sick")
		s.normalize()
	}
	requireReplication(r.sites...)
	failing.waits()
	for _, check := range r.later {
		check()
	}
	for _, s := range r.sites {
		if runs := content(s.home, "runs"); !r.faults && strings.Contains(runs, "began\nbegan\n") {
			s.t.Errorf("%s: a hook was killed:\n%s", s.name, runs)
		}
	}
	failing.failOver()
	requireReplication(r.sites...)
	failing.goBack()
}

func changeRules(s *site, r *treeRound) {
	pattern := s.unique("*.ignored")
	limit := fmt.Sprint("guard.max_delete.count=", 20+s.serial)
	var ignored []string
	r.start(s, "rules", func() answer {
		a := s.ask("rules", "set", "--tree", "server", "ignore+="+pattern, limit)
		ignored = s.state().Ignore
		return a
	}, func(a answer) {
		if a.code == 0 && len(ignored) > 0 && !r.faults && !slices.Contains(ignored, pattern) {
			s.t.Errorf("%s: rules set has succeeded, and the tree ignored %q: %+v", s.name, ignored, a)
		}
		r.later = append(r.later, func() {
			if now := s.state().Ignore; a.code == 0 && !slices.Contains(now, pattern) {
				s.t.Errorf("%s ignores %q, without %s", s.name, now, pattern)
			}
		})
	})
}

func removeTree(s *site, r *treeRound) {
	r.removals = true
	r.start(s, "remove", func() answer { return s.ask("trees", "remove", "server") }, func(a answer) {
		if a.code == 0 && s.state().Name != "" {
			s.t.Errorf("%s still has the tree that was removed", s.name)
		}
	})
}

func moveTree(s *site, r *treeRound) {
	dir, loaded := s.newDirectory(), false
	r.start(s, "move", func() answer {
		a := s.ask("move", dir)
		loaded = s.loaded(dir)
		return a
	}, func(a answer) {
		if a.code == 0 && !loaded {
			s.t.Errorf("%s: move has succeeded, and the gateway had not loaded %s", s.name, dir)
		}
	})
}

// newRelease prepares a folder of two files beside the tree.
func (s *site) newRelease() (name string) {
	name = s.unique("release")
	write(s.t, s.home, name+"/a.xml", name)
	write(s.t, s.home, name+"/b.xml", name)
	return name
}

// expectRelease checks that all sites have a release if its deployment has succeeded, and that none has
// it if that was aborted. stayed is false if the release may have been written after the abort.
func (r *treeRound) expectRelease(name string, a answer, stayed bool) {
	aborted := stayed && (strings.Contains(a.stderr, "was aborted") || strings.Contains(a.stderr, "nothing was committed"))
	r.later = append(r.later, func() {
		for _, s := range r.sites {
			first, second := checkFile(s.tree, name+"/a.xml", name) == nil, checkFile(s.tree, name+"/b.xml", name) == nil
			if first != second || a.code == 0 && !first || aborted && first {
				s.t.Errorf("%s has a.xml of %s: %t, b.xml: %t, after %+v", s.name, name, first, second, a)
			}
		}
	})
}

func deployInSteps(s *site, r *treeRound) {
	name, before := s.newRelease(), s.directory()
	written, stayed := false, false
	r.start(s, "deploy begin", func() answer {
		a := s.ask("deploy", "begin", "--timeout", "90s")
		written = a.code == 0 && os.Rename(filepath.Join(s.home, name), filepath.Join(s.tree, name)) == nil
		stayed = s.directory() == before
		return a
	}, func(answer) {
		if written {
			a := s.ask("deploy", "commit", "--timeout", "20s")
			r.codes[fmt.Sprint("deploy commit=", a.code)]++
			r.expectRelease(name, a, stayed)
		}
	})
}

func deployByCommand(s *site, r *treeRound) {
	name, before, stayed := s.newRelease(), s.directory(), false
	r.start(s, "deploy", func() answer {
		a := s.ask("deploy", "--timeout", "30s", "--", "mv", filepath.Join(s.home, name), s.tree+"/")
		stayed = s.directory() == before
		return a
	}, func(a answer) { r.expectRelease(name, a, stayed) })
}

func holdTree(s *site, r *treeRound) {
	r.start(s, "hold", func() answer { return s.ask("hold", "server") }, func(a answer) {
		t := s.state()
		if a.code == 0 && !r.removals && (t.Release == nil || t.Release.Hold == nil || t.Applied > t.Release.Hold.Revision) {
			s.t.Errorf("%s: hold has succeeded, and the tree is %+v", s.name, t)
		}
	})
}
