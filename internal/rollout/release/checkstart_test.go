package release

import (
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/host/sandbox"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/manifest"
)

func TestNamesTree(t *testing.T) {
	for text, want := range map[string]bool{
		"include /etc/nginx/conf.d/*.conf;":              true,
		"include conf.d/*.conf; # was /etc/nginx/conf.d": false,
		"include /etc/nginx-old/a;":                      false,
	} {
		if got := referencesIn([]byte(text), "/etc/nginx").tree; got != want {
			t.Errorf("%s: %t", text, got)
		}
	}
}

func TestSandboxCoversEachReadOnlyDirectoryOnce(t *testing.T) {
	const output = `open() "/a/x.log" failed (30: Read-only file system)
mkdir() "/b/cache/" failed (30: Read-only file system)
bind() to unix:/c/socket failed (30: Read-only file system)
open() "/d/x.log" failed (2: No such file or directory)`
	var s checkStarter
	first, second := s.allowWrites(kinds.RefusedWrites(output)), s.allowWrites(kinds.RefusedWrites(output))
	if !first || second || !slices.Equal(s.logs, []string{"/a"}) || !slices.Equal(s.scratch, []string{"/b", "/c"}) {
		t.Errorf("%t, %t, %q, %q", first, second, s.logs, s.scratch)
	}
}

func TestHowCheckReadsTree(t *testing.T) {
	for _, c := range []struct {
		command string
		file    manifest.Path
		want    string
	}{
		{"nginx -t -c {dir}/nginx.conf", "", ""},
		{"nginx -t -c {dir}/nginx.conf", "nginx.conf", "nginx.conf refers to files in /etc/nginx by absolute path"},
		{"nginx -t", "", "the command reads /etc/nginx instead of {dir}"},
		{"nginx -t -p {dir} -c /etc/nginx/nginx.conf", "", "the command reads /etc/nginx instead of {dir}"},
	} {
		if got := howCheckReadsTree(c.command, "/etc/nginx", c.file); got != c.want {
			t.Errorf("%s: %q", c.command, got)
		}
	}
}

func TestCheckThatCannotWorkInAUserNamespaceIsFound(t *testing.T) {
	own, err := os.Readlink("/proc/self/ns/user")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sandbox.Run(t.Context(), sandbox.Command{Launcher: sandbox.Self, UserNamespace: true}, &tail{}); err != nil {
		t.Skip(err)
	}
	for script, want := range map[string]namespaceEffect{
		`test "$(readlink /proc/self/ns/user)" = "` + own + `"`: effectBreaks,
		"true":  effectNone, // it has refused the change, and passes the tree
		"false": effectUnknown,
	} {
		c := sandbox.Command{Launcher: sandbox.Self, Args: []string{"sh", "-c", script}, Env: os.Environ()}
		if got := effectOn(t.Context(), c, sandbox.Result{Exit: "exit status 1"}); got != want {
			t.Errorf("%s: effect %d, want %d", script, got, want)
		}
	}
}

func TestSandboxCoversWhatTheFilesName(t *testing.T) {
	text := `access_log /a/x.log main; error_log "/b/e.log"; access_log off; # error_log /old/e.log;
pid /c/pid; listen unix:/d/socket; proxy_pass http://unix:/backend/socket; proxy_cache_path /missing/cache/ levels=1;
proxy_temp_path ` + t.TempDir() + ";"
	s := checkStarter{checked: manifest.New()}
	s.cfg.Content = func(manifest.Digest) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil }
	s.checked.Set("a.conf", manifest.Node{Entry: manifest.Entry{Kind: manifest.File, Size: 1, Digest: manifest.DigestOf([]byte(text))}})
	if s.allowNamedWrites(); !slices.Equal(s.logs, []string{"/a", "/b"}) || !slices.Equal(s.scratch, []string{"/c", "/d", "/missing"}) {
		t.Errorf("%q, %q", s.logs, s.scratch)
	}
	s.checked = manifest.New()
	if s.allowNamedWrites(); len(s.logs)+len(s.scratch) > 0 {
		t.Errorf("without the file: %q, %q", s.logs, s.scratch)
	}
}
