package manifest

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/bmatcuk/doublestar/v4"
)

func pick(rng *rand.Rand, choices ...string) string { return choices[rng.IntN(len(choices))] }

// randomGlob returns a pattern for one name. It has no braces and no "#", which mean something else to git.
func randomGlob(rng *rand.Rand) string {
	if rng.IntN(2) == 0 {
		return pick(rng, "d", "e", "a", "*", "**", "**", "***")
	}
	glob := ""
	for range 1 + rng.IntN(2) {
		if rng.IntN(3) > 0 {
			glob += pick(rng, "a", "d", "1", ".x", "*", "*", "**", "?", "?", " ", `\ `, `\*`, `\\`, `\!`, `\a`, `\[`, "]", "-", "é", "!")
			continue
		}
		glob += pick(rng, "[", "[", "[!", "[^")
		for range 1 + rng.IntN(3) {
			class := pick(rng, strings.Fields("alnum alpha blank cntrl digit graph lower print punct space upper xdigit unknown")...)
			glob += pick(rng, "a", "a-d", "d-a", "-", "]", `\]`, `\\`, `+-\]`, "[", "[:", "/", "!", "é", "[:"+class+":]", "[:"+class+":]")
		}
		glob += "]"
	}
	return glob
}

func randomPattern(rng *rand.Rand) string {
	pattern := pick(rng, "", "", "", "/") + randomGlob(rng)
	for range rng.IntN(4) / 2 * (1 + rng.IntN(2)) {
		pattern += "/" + randomGlob(rng)
	}
	return pattern + pick(rng, "", "", "/") + pick(rng, "", "", "", "", "  ")
}

// Generated lists of patterns ignore what git ignores. Each list has a directory of its own in one
// repository, so that git runs once.
func TestIgnoreAsGitDoes(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs git")
	}
	repo, rng := t.TempDir(), rand.New(rand.NewPCG(1, 2))
	git := func(stdin string, args ...string) string {
		cmd := exec.Command("git", args...)
		cmd.Dir, cmd.Stdin = repo, strings.NewReader(stdin)
		cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_NOSYSTEM=1")
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("git %q: %v", args, err)
		}
		return string(out)
	}
	git("", "init", "-q")
	isDir := map[Path]bool{"d": true, "d/e": true, "d/e/d": true, "e": true} // git takes a missing path for a file
	paths := []Path{"d", "d/e", "d/e/d", "e"}
	for _, dir := range []Path{"", "d", "d/e"} {
		for name := range strings.SplitSeq("a|A|1|a1|a.x|a | |\t|*|\\|!|!a|[|]|-|é|aé|\xff|a\nb", "|") {
			paths = append(paths, dir.Join(name))
		}
	}
	// Some versions of git let "a**/b" span directories, against their own manual.
	disputed := regexp.MustCompile(`^[^*?[\\]*[^*?[\\/]\*\*+(/| *$)`)
	var lists [][]string
	var rules []*Ignore
	var asked strings.Builder
	for len(lists) < 1000 {
		var patterns []string
		for i := range 1 + rng.IntN(3) {
			if p := randomPattern(rng); !disputed.MatchString(p) {
				patterns = append(patterns, strings.Repeat("!", min(i, rng.IntN(2)))+p)
			}
		}
		if len(lists)%2 == 0 {
			patterns = append(patterns, "!nothing")
		}
		ig, err := NewIgnore("plain", patterns)
		if err != nil {
			continue // git says nothing about a malformed pattern
		}
		dir := fmt.Sprint(len(lists))
		for _, err := range []error{
			os.MkdirAll(filepath.Join(repo, dir, "d/e/d"), 0o755), os.Mkdir(filepath.Join(repo, dir, "e"), 0o755),
			os.WriteFile(filepath.Join(repo, dir, ".gitignore"), []byte(strings.Join(patterns, "\n")+"\n"), 0o644),
		} {
			if err != nil {
				t.Fatal(err)
			}
		}
		for _, p := range paths {
			fmt.Fprintf(&asked, "%s/%s\x00", dir, string(p))
		}
		lists, rules = append(lists, patterns), append(rules, ig)
	}
	ignored := map[string]bool{}
	for p := range strings.SplitSeq(git(asked.String(), "check-ignore", "--no-index", "--stdin", "-z"), "\x00") {
		ignored[p] = true
	}
	for i, ig := range rules {
		for _, p := range paths {
			if i%2 == 1 && isDir[p] {
				continue // without an exception after it, "dir/**" ignores the empty directory, too
			}
			want := ignored[fmt.Sprint(i)+"/"+string(p)]
			if got, in := ig.Match(p, isDir[p]), ig.In(p.Dir())(p, isDir[p]); got != want || in != want {
				t.Errorf("%q: %q is ignored: %v, in its directory: %v; git says %v", lists[i], p, got, in, want)
				break
			}
		}
	}
}

// Earlier versions accepted the patterns that doublestar does, and settings may have them.
func TestIgnoreLoadsWhatItOnceDid(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for range 30_000 {
		pattern := ""
		for range 1 + rng.IntN(7) {
			pattern += pick(rng, "a", "/", "*", "[", "]", "!", "^", "-", `\`, " ", "{", "}", ",", "[:", ":]", "[:digit:]")
		}
		glob := strings.TrimPrefix(strings.TrimSuffix(strings.TrimPrefix(pattern, "!"), "/"), "/")
		if glob == "" || !doublestar.ValidatePattern(glob) {
			continue
		}
		if _, err := NewIgnore("plain", []string{pattern}); err != nil {
			t.Fatal(err)
		}
	}
}
