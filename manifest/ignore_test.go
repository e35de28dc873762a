package manifest

import (
	"strings"
	"testing"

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
		{"plain", []string{"/d/**"}, "d/ d/x", "d e"},
		{"plain", []string{"logs/**/"}, "logs/old/ logs/old/a", "logs/ logs/keep"},
		{"plain", []string{"*.{tmp,b{a,}k}", "{a/**,x[,]}", "{y"}, "a.tmp d/a.bak a.bk a/b/c x, {y", "a.b a/ x y"},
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
		"*.swp": {"", ".swp"}, "conf": {"conf", "conf"}, "a/**": {"a/", ""}, "**/b": {"", "b"}, "a/**/b": {"a/", "b"},
		`\!x`: {"", "!x"}, "{x,y}z": {"", "z"}, "v[0-9].xml": {"v", ".xml"},
	} {
		if prefix, suffix := literalEnds(glob); prefix != want[0] || suffix != want[1] {
			t.Errorf("%s: begins with %q and ends with %q, not %q", glob, prefix, suffix, want)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		glob := rapid.StringMatching(`([ab/*?!\\{},]|\*\*|\[[ab]\]){1,8}`).Draw(t, "glob")
		name := rapid.StringMatching(`[ab/*!]{1,6}`).Draw(t, "name")
		if re, err := compileGlob(glob); err != nil || !re.MatchString(name) {
			return
		}
		if prefix, suffix := literalEnds(glob); !strings.HasPrefix(name, prefix) || !strings.HasSuffix(name, suffix) {
			t.Errorf("%q matches %q, but begins with %q and ends with %q", glob, name, prefix, suffix)
		}
	})
}
