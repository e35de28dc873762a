package loop

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

// site is a tree with 35 files in conf, and a release in sites.
type site struct {
	*bulk
	size int // of a release
}

func newSite(size int) site {
	s := site{newBulk(State{SameBoot: true}), size}
	s.text = map[manifest.Path]string{}
	s.run(Committed{View: s.view, Jump: true}, Hinted{Paths: append(numbered("conf/c%d.xml", 35), "conf")}, Scanned{})
	s.run(s.write("sites", "a", 0))
	s.pass(time.Hour)
	return s
}

// write puts a version of a release into a directory. Its file names begin with name.
func (s site) write(dir manifest.Path, name string, version int) Hinted {
	paths := append(numbered(string(dir)+"/"+name+"%d.conf", s.size), dir)
	for _, p := range paths[:s.size] {
		s.text[p] = fmt.Sprint(p.Base(), version)
	}
	s.gone = slices.DeleteFunc(s.gone, func(p manifest.Path) bool { return slices.Contains(paths, p) })
	return Hinted{Paths: paths}
}

func (s site) remove(dir manifest.Path) Hinted {
	paths := []manifest.Path{dir}
	for _, p := range slices.Sorted(maps.Keys(s.text)) {
		if p.Under(dir) {
			paths = append(paths, p)
			delete(s.text, p)
		}
	}
	s.gone = append(s.gone, paths...)
	return Hinted{Paths: paths}
}

// swap copies a release to a directory, and moves that over sites after a pause.
func (s site) swap(dir manifest.Path, name string, version int, pause time.Duration) {
	s.run(s.write(dir, name, version))
	s.pass(pause)
	s.run(Hinted{Paths: slices.Concat(s.remove("sites").Paths, s.remove(dir).Paths, s.write("sites", name, version).Paths)})
}

// unpack removes sites, and writes a release there after a pause.
func (s site) unpack(name string, version int, pause time.Duration) {
	s.run(s.remove("sites"))
	s.pass(pause)
	s.run(s.write("sites", name, version))
}

func (s site) wantReplicated(t *testing.T) {
	t.Helper()
	s.pass(20 * time.Second)
	s.wantHeld(t, 0)
	if n := s.view.Manifest.Leaves(); n != 35+s.size {
		t.Errorf("%d files are committed, want %d", n, 35+s.size)
	}
}

func TestReleasesInARowAreNotHeld(t *testing.T) {
	const hurried = 500 * time.Millisecond // the next release begins before the guard has judged
	tools := map[string]func(s site, name string, version int){
		"swap":      func(s site, name string, v int) { s.swap("sites-new", name, v, 2*time.Second) },
		"slow swap": func(s site, name string, v int) { s.swap("incoming", name, v, 10*time.Second) },
		"unpack":    func(s site, name string, v int) { s.unpack(name, v, 5*time.Second) },
		"remove, then move": func(s site, name string, v int) {
			s.run(s.write("sites-new", name, v), s.remove("sites"))
			s.pass(5 * time.Second)
			s.run(Hinted{Paths: slices.Concat(s.remove("sites-new").Paths, s.write("sites", name, v).Paths)})
		},
	}
	for first, a := range tools {
		for second, b := range tools {
			for _, c := range []struct {
				names string // of the four releases
				size  int
				pause time.Duration
			}{{"aaaa", 22, hurried}, {"bcde", 22, hurried}, {"bbaa", 22, 5 * time.Second}, {"bbaa", 18, 2 * time.Second}} {
				if first == "slow swap" || second == "slow swap" {
					c.pause = max(c.pause, 2*time.Second) // only its name would show that "incoming" was moved
				}
				t.Run(fmt.Sprint(first, "/", second, "/", c), func(t *testing.T) {
					s := newSite(c.size)
					for i, tool := range []func(site, string, int){a, b, a, b} {
						tool(s, c.names[i:i+1], i+1)
						s.pass(c.pause)
					}
					s.wantReplicated(t)
				})
			}
		}
	}
}

func TestAReleaseThatWasStagedLongAgoIsNotHeld(t *testing.T) {
	s := newSite(40)
	s.swap("incoming", "a", 1, time.Hour)
	s.wantReplicated(t)
	s.swap("sites-new", "b", 2, time.Hour)
	s.wantReplicated(t)
}

func TestARemovalAfterSomeReleasesIsHeld(t *testing.T) {
	for _, pause := range []time.Duration{500 * time.Millisecond, 7 * time.Second} {
		s := newSite(40)
		s.swap("sites-new", "b", 1, 2*time.Second)
		s.pass(pause)
		s.unpack("c", 2, 5*time.Second)
		s.pass(pause)
		s.run(s.remove("sites"))
		s.pass(time.Hour)
		if held, files := len(s.loop.Status().Noted[GuardMassDelete]), s.view.Manifest.Leaves(); held < 40 || files < 75 {
			t.Errorf("after %v, %d paths are held and %d files are committed", pause, held, files)
		}
	}
}

func TestADeletionOnMostNodesDoesNotStopARelease(t *testing.T) {
	s := newSite(40)
	legacy := s.write("legacy", "l", 0)
	s.run(legacy)
	s.pass(time.Hour)
	s.run(s.remove("legacy"), s.remove("sites"))
	s.pass(4 * time.Second)
	s.run(Ruling{Verb: Approve, Paths: legacy.Paths, OnlyDeletions: true})
	s.pass(4 * time.Second)
	s.wantHeld(t, 41)
	if s.loop.Status().Reviewing {
		t.Error("the hold is under review, although no file has arrived")
	}
	release := s.write("sites", "b", 1).Paths
	s.run(Hinted{Paths: release[10:]})
	if !s.loop.Status().Reviewing {
		t.Error("the hold is not under review, although its replacements have arrived")
	}
	s.run(Hinted{Paths: release[:10]})
	s.wantReplicated(t)
}
