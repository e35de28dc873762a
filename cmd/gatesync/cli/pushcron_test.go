package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// cronPush is a folder with one file, and a home directory for its pushes.
type cronPush struct {
	t   *testing.T
	dir string
}

func newCronPush(t *testing.T) cronPush {
	c := cronPush{t, t.TempDir()}
	t.Setenv("XDG_CACHE_HOME", c.at("cache"))
	c.write("from/a.xml", "one")
	return c
}

func (c cronPush) at(name string) string { return filepath.Join(c.dir, name) }

func (c cronPush) write(name, content string) {
	c.t.Helper()
	if err := os.MkdirAll(filepath.Dir(c.at(name)), 0o755); err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(c.at(name), []byte(content), 0o644); err != nil {
		c.t.Fatal(err)
	}
}

func (c cronPush) expect(name, want string) {
	c.t.Helper()
	if got, _ := os.ReadFile(c.at(name)); string(got) != want {
		c.t.Errorf("%s has %q, want %q", name, got, want)
	}
}

func (c cronPush) push(code int, args ...string) string {
	c.t.Helper()
	r := runWith(c.t, []string{"XDG_STATE_HOME=" + c.at("state")}, append([]string{"push", "--from", c.at("from")}, args...)...)
	if r.code != code {
		c.t.Fatalf("%q: exit code %d, want %d: %s%s", args, r.code, code, r.out, r.stderr)
	}
	return r.out + r.stderr
}

func TestPushToSeveralTargets(t *testing.T) {
	c := newCronPush(t)
	out := c.push(exitFailed, c.at("a"), c.at("no/parent"), c.at("b"))
	for _, want := range []string{"/a tree: 1 added", "/b tree: 1 added", "/no/parent: failed", "1 of 3 targets failed"} {
		if !strings.Contains(out, want) {
			t.Errorf("without %q: %s", want, out)
		}
	}
	if out := c.push(exitDone, c.at("a"), c.at("no/parent"), "--mkpath", "-q", "--wait"); out != "" {
		t.Errorf("--quiet prints %q", out)
	}
	c.expect("no/parent/a.xml", "one")
	c.push(exitUsage, c.at("a"), c.at("a")+"/")
}

func TestPushRunsAfterUntilItSucceeds(t *testing.T) {
	c := newCronPush(t)
	after := "--after=echo ran >>" + c.at("log") + "; test -e " + c.at("ok")
	c.push(exitDifferences, c.at("to"), after, "--dry-run")
	c.push(exitFailed, c.at("to"), after)
	c.write("ok", "")
	c.push(exitDone, c.at("to"), after)
	c.push(exitDone, c.at("to"), after)
	c.expect("log", "ran\nran\n")
}

func TestPushPrintsTheCommandThatShowsAReplacedEdit(t *testing.T) {
	c := newCronPush(t)
	c.push(exitDone, c.at("to"))
	c.write("to/a.xml", "an edit")
	out := c.push(exitDone, c.at("to"), "-q")
	command := regexp.MustCompile("`gatesync (.*)`").FindStringSubmatch(out)
	if command == nil {
		t.Fatalf("no command: %s", out)
	}
	if r := run(t, strings.Fields(command[1])...); r.out != "an edit" {
		t.Errorf("%s prints %q %s", command[0], r.out, r.stderr)
	}
}

func TestPushTakesTheRulesOfTheSettings(t *testing.T) {
	for _, patterns := range [][]string{{"*.{tmp,bak}", "x?y"}, {"*.{tmp,{bak,old},orig}", "x,y"}} {
		c := newCronPush(t)
		own := []string{"to/b.bak", "to/x,y", "to/webapps/a.war", "to/SecureWebSocketInboundEndpoint.xml"}
		for _, name := range own {
			c.write(name, "own")
		}
		c.push(exitDone, c.at("to"), "--delete=yes", "--preset=wso2", "--ignore", patterns[0], "--ignore", patterns[1])
		for _, name := range own {
			c.expect(name, "own")
		}
		c.expect("to/a.xml", "one")
	}
}
