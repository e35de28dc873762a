package rsync

import (
	"errors"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/rsync/filter"
)

// Generated rules leave the same paths as they do in rsync, with and without a slash after the source.
func TestFilterAgreesWithRsync(t *testing.T) {
	if _, err := exec.LookPath("rsync"); err != nil {
		t.Skip("needs rsync: apt-get install rsync")
	}
	top := t.TempDir()
	var all []string // directories end with a slash
	for _, dir := range []string{"", "a/", "ab/", "a/a/", "a/ab/", "ab/a/", "a/ab/a/"} {
		all = append(all, dir, dir+"b", dir+"a.x", dir+"{b,c} ", dir+`\b`)
	}
	for _, p := range all {
		err := os.MkdirAll(filepath.Dir(top+"/a/"+p), 0o755)
		if err == nil && p != "" && !strings.HasSuffix(p, "/") {
			err = os.WriteFile(top+"/a/"+p, nil, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	for i := range 160 {
		var f filter.Parser
		args := []string{"-rn", "--out-format=%n"}
		for range 1 + random.IntN(3) {
			var names []string
			for range 1 + random.IntN(3) {
				name := pick("a", "a", "ab", "b", "*", "**", "a*", "*.x", "a**", "**b", "?", "[!a]", "[[:alpha:]]b", "{b,c} ", `\b`)
				names = append(names, name)
			}
			pattern := pick("", "", "+ ") + pick("", "/") + strings.Join(names, "/") + pick("", "", "", "/", "/***")
			if err := f.Pattern(pattern, false); err != nil {
				t.Fatal(err)
			}
			args = append(args, "--exclude="+pattern)
		}
		dir, source := "", top+"/a/"
		if i%2 == 1 {
			dir, source = "a", top+"/a"
		}
		out, err := exec.Command("rsync", append(args, source, top+"/none")...).Output()
		if err != nil {
			t.Fatalf("%q: %v", args, err)
		}
		var want []string
		for line := range strings.SplitSeq(string(out), "\n") {
			if p := strings.TrimPrefix(line, dir+"/"); p != "" && p != "./" && !strings.HasPrefix(p, "created directory") {
				want = append(want, p)
			}
		}
		slices.Sort(want)
		if got := leftBy(t, f.Rules, dir, all[1:]); !slices.Equal(got, want) {
			t.Errorf("%q in %q:\n got %q\nwant %q", args[2:], dir, got, want)
		}
	}
}

// Sets, escapes and stars that must give bytes back match the same paths as in rsync.
func TestWildcardsAgreeWithRsync(t *testing.T) {
	top := t.TempDir()
	paths := []string{"ab/aab/abab", "ab/ba/b", "ba/a*b", "ba/é", strings.Repeat("a", 40)}
	for _, c := range "!-09:AFGZ[\\]^_`afgz{~ \t" {
		paths = append(paths, "xx"+string(c)+"yy")
	}
	for _, p := range paths {
		if err := errors.Join(os.MkdirAll(filepath.Dir(top+"/"+p), 0o755), os.WriteFile(top+"/"+p, nil, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	patterns := strings.Fields(`**a*b/a*b /*b**a*b ab/*ab/*ab a\*b ba/?? ab[/]ba ab?ba **/*** /*** **/ab/** *\ *a*a*a*a*a*a*a*a*a*a*a*a*a*c`)
	for set := range strings.FieldsSeq(`a-f !a-f ^] ]-a a- -a z-a a-f-z \]\\ A-\] [ [: ! [:none:] ![:none:] [:digit:]-z [:alnum:] [:alpha:]
		[:blank:] [:cntrl:] [:graph:] [:lower:] [:print:] [:punct:] [:space:] [:upper:] [:xdigit:]`) {
		patterns = append(patterns, "xx["+set+"]yy")
	}
	for _, pattern := range patterns {
		out, err := exec.Command("rsync", "-rn8", "--out-format=%n", "-f+ */", "-f- "+pattern, top+"/", top+"/none").Output()
		if err != nil {
			t.Fatalf("%q: %v", pattern, err)
		}
		scope := filter.NewScope([]filter.Rule{{Pattern: pattern}})
		for _, p := range paths {
			if got := scope.Excludes(filter.Query{Path: p}); got == strings.Contains(string(out), "\n"+p+"\n") {
				t.Errorf("%q excludes %q: %t, unlike in rsync", pattern, p, got)
			}
		}
	}
}

// leftBy returns the paths of a directory at the top of the transfer that a filter does not exclude.
func leftBy(t *testing.T, rules []filter.Rule, dir string, paths []string) (left []string) {
	t.Helper()
	excludes := func(dir, p string) bool {
		name, isDir := strings.CutSuffix(p, "/")
		inCopy := false
		for q := (filter.Query{Path: filepath.Join(dir, name), IsDir: isDir}); q.Path != "."; q.Path, q.IsDir = filepath.Dir(q.Path), true {
			inCopy = inCopy || filter.NewScope(rules).Excludes(q)
		}
		return inCopy
	}
	if dir != "" && excludes("", dir+"/") {
		return nil
	}
	left = slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return excludes(dir, p) })
	slices.Sort(left)
	return left
}

// No rule makes the parser or the matcher fail, and a rule that includes excludes nothing.
func FuzzFilter(f *testing.F) {
	for _, rule := range []string{"- *.bak", "+ /a/***", "P,p [[:alpha:]]\\*", ":n- .rules", "merge,w self", "-C", "!", "+! [!"} {
		f.Add(rule, "a/b.bak")
	}
	f.Fuzz(func(t *testing.T, rule, path string) {
		p := filter.Parser{Read: func(string) ([]byte, error) { return []byte(rule), nil }}
		if p.Filter(rule) != nil {
			return
		}
		scope, err := filter.NewScope(p.Rules).Enter("/top", p.Read)
		if err == nil && scope.Excludes(filter.Query{Path: path}) && rule[0] == '+' {
			t.Errorf("%q excludes %q", rule, path)
		}
	})
}
