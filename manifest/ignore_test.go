package manifest

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bmatcuk/doublestar/v4"
	"pgregory.net/rapid"
)

// A directory that Tomcat has unpacked is ignored with everything in it. WARs and other
// directories are not.
func TestIgnoreUnpacked(t *testing.T) {
	ig, err := NewIgnore("tomcat", nil)
	if err != nil {
		t.Fatal(err)
	}
	ig = ig.Unpacked(func(dir Path) bool { return dir == "app" || dir == "app.war" })
	for path, want := range map[Path]bool{"app/": true, "app/x": true, "app": false, "app.war": false, "shop/": false, "shop/app/x": false, "shop/x~": true} {
		name, dir := strings.CutSuffix(string(path), "/")
		if got := ig.Match(Path(name), dir); got != want {
			t.Errorf("Match(%q) = %v", path, got)
		}
	}
	if rule, dir := ig.Rule("app/x", false); rule == "" || dir != "app" {
		t.Errorf("Rule(app/x) = %q, %q", rule, dir)
	}
}

func TestIgnoreExceptions(t *testing.T) {
	for _, c := range []struct {
		preset   string
		patterns []string
		ignored  string
		kept     string
	}{
		{"plain", []string{"*.log", "!audit.log"}, "a.log d/a.log", "audit.log d/audit.log"},
		{"plain", []string{"!audit.log", "*.log"}, "audit.log", "x"},
		{"plain", []string{"/d/*", "!/d/keep"}, "d/x", "d d/keep keep"},
		{"plain", []string{"/d/", "!/d/keep"}, "d/ d/keep", "keep"},
		{"plain", []string{"/d/**", "!/d/keep"}, "d/x d/a/x", "d/ d/keep"},
		{"plain", []string{"/d/**"}, "d/ d/x", "e"},
		{"plain", []string{`\!a`, "#*#"}, "!a #b#", "a #b"},
		{"wso2", []string{"!*.bk"}, "a.back", "a.bk"},
		{"plain", []string{"*", "!.gatesync", "!*/"}, ".gatesync .gatesync/x a", "d/"},
	} {
		ig, err := NewIgnore(c.preset, c.patterns)
		if err != nil {
			t.Fatal(err)
		}
		for i, paths := range []string{c.ignored, c.kept} {
			for _, p := range strings.Fields(paths) {
				name, dir := strings.CutSuffix(p, "/")
				if got := ig.Match(Path(name), dir); got != (i == 0) {
					t.Errorf("%q: Match(%q) = %v", c.patterns, p, got)
				}
			}
		}
	}
	if _, err := NewIgnore("plain", []string{"!"}); err == nil {
		t.Error("an empty exception was accepted")
	}
}

// Lists with exceptions ignore what git ignores.
func TestIgnoreAsGitDoes(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs git")
	}
	dir := t.TempDir()
	git := func(stdin string, args ...string) string {
		cmd := exec.Command("git", args...)
		cmd.Dir, cmd.Stdin = dir, strings.NewReader(stdin)
		cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_NOSYSTEM=1")
		out, err := cmd.Output()
		if err != nil && cmd.ProcessState.ExitCode() != 1 { // 1: nothing is ignored
			t.Fatalf("git %q: %v", args, err)
		}
		return string(out)
	}
	git("", "init", "-q")
	var paths []string
	for _, p := range []string{"a", "b.x", "d/a", "d/b.x", "d/e/a", "d/e/b.x", "e/d/a", "e/a"} {
		if err := os.MkdirAll(filepath.Join(dir, filepath.Dir(p)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, p), nil, 0o644); err != nil {
			t.Fatal(err)
		}
		for p := p; p != "."; p = filepath.Dir(p) {
			paths = append(paths, p)
		}
	}
	slices.Sort(paths)
	paths = slices.Compact(paths)
	pattern := rapid.StringMatching(`/?(\*\*/)?([ade]|\*|b\.x|\*\.x|[a-d]|\?)(/([ade]|\*|b\.x|\*\*))?/?`)
	rapid.Check(t, func(rt *rapid.T) {
		patterns := rapid.SliceOfN(pattern, 1, 4).Draw(rt, "patterns")
		except := rapid.IntRange(0, len(patterns)-1).Draw(rt, "exception")
		patterns = append(patterns, "!nothing")
		patterns[except] = "!" + patterns[except]
		if err := os.WriteFile(filepath.Join(dir, ".git/info/exclude"), []byte(strings.Join(patterns, "\n")), 0o644); err != nil {
			rt.Fatal(err)
		}
		ignored := strings.Split(git(strings.Join(paths, "\n"), "check-ignore", "--no-index", "--stdin"), "\n")
		ig, err := NewIgnore("plain", patterns)
		if err != nil {
			rt.Fatal(err)
		}
		for _, p := range paths {
			info, err := os.Stat(filepath.Join(dir, p))
			if err != nil {
				rt.Fatal(err)
			}
			if got, want := ig.Match(Path(p), info.IsDir()), slices.Contains(ignored, p); got != want {
				rt.Errorf("%q: Match(%q) = %v, and git says %v", patterns, p, got, want)
			}
			if got := ig.In(Path(p).Dir())(Path(p), info.IsDir()); got != slices.Contains(ignored, p) {
				rt.Errorf("%q: in its directory, %q is ignored: %v, and git disagrees", patterns, p, got)
			}
		}
	})
}

func TestIgnoreNamesTheRule(t *testing.T) {
	ig, err := NewIgnore("wso2", []string{"*.tmp", "!a.tmp", "/logs/"})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		path    Path
		rule    string
		matched Path
	}{
		{"api/orders.xml.back", `"*.back" of the preset wso2`, "api/orders.xml.back"},
		{"x.tmp", `"*.tmp" under ` + "`ignore`", "x.tmp"},
		{"a.tmp", "", ""},
		{"logs/2026/a.xml", `"/logs/" under ` + "`ignore`", "logs"},
		{".gatesync/marker.json", "names that gatesync and NFS clients keep for themselves", ".gatesync/marker.json"},
	} {
		if rule, matched := ig.Rule(c.path, false); rule != c.rule || matched != c.matched {
			t.Errorf("%s: %s at %q, want %s at %q", c.path, rule, matched, c.rule, c.matched)
		}
	}
}

func TestLiteralEndsFitEachMatchingName(t *testing.T) {
	for glob, want := range map[string][2]string{
		"*.swp": {"", ".swp"}, "conf": {"conf", "conf"}, "a/**": {"a", ""}, "**/b": {"", "b"}, "a/**/b": {"a", "b"},
		`\!x`: {"", "!x"}, "{x,y}z": {"", "z"}, "v[0-9].xml": {"v", ".xml"},
	} {
		if prefix, suffix := literalEnds(glob); prefix != want[0] || suffix != want[1] {
			t.Errorf("%s: begins with %q and ends with %q, not %q", glob, prefix, suffix, want)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		glob := rapid.StringMatching(`([ab/*?!\\{},]|\*\*|\[[ab]\]){1,8}`).Draw(t, "glob")
		name := rapid.StringMatching(`[ab/*!]{1,6}`).Draw(t, "name")
		if ok, err := doublestar.Match(glob, name); !ok || err != nil || !doublestar.ValidatePattern(glob) {
			return
		}
		if prefix, suffix := literalEnds(glob); !strings.HasPrefix(name, prefix) || !strings.HasSuffix(name, suffix) {
			t.Errorf("%q matches %q, but begins with %q and ends with %q", glob, name, prefix, suffix)
		}
	})
}
