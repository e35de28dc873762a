package config

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestCommandWords(t *testing.T) {
	for _, c := range []struct {
		command string
		words   []string
		reason  string
	}{
		{"nginx -t -c {dir}/nginx.conf", []string{"nginx", "-t", "-c", "{dir}/nginx.conf"}, ""},
		{`sh -c 'haproxy -c -f {dir} && test -s "{dir}/a b"'`, []string{"sh", "-c", `haproxy -c -f {dir} && test -s "{dir}/a b"`}, ""},
		{`"/opt/my gateway/check" $HOME *.xml`, []string{"/opt/my gateway/check", "$HOME", "*.xml"}, ""},
		{"nginx -t && nginx -s reload", nil, "needs a shell"},
		{"xmllint {dir}/a.xml > /dev/null", nil, "needs a shell"},
		{"sh -c 'nginx", nil, "not closed"},
		{"  ", nil, "names no program"},
	} {
		words, err := CommandWords(c.command)
		if !slices.Equal(words, c.words) || (err == nil) != (c.reason == "") || err != nil && !strings.Contains(err.Error(), c.reason) {
			t.Errorf("%s: %q, %v; want %q, %q", c.command, words, err, c.words, c.reason)
		}
	}
}

func TestHooksOfATree(t *testing.T) {
	const file = "name: gw1\ntrees:\n  - name: site\n    path: /etc/nginx\n    hooks:\n"
	cfg, err := Parse([]byte(file + "      check: nginx -t -c {dir}/nginx.conf\n      health: http://127.0.0.1:8080/health\n      timeout: 3s\n"))
	if err == nil {
		err = cfg.Validate()
	}
	if err != nil {
		t.Fatal(err)
	}
	h := cfg.Trees[0].Hooks
	if h.Check != "nginx -t -c {dir}/nginx.conf" || h.Limit() != 3*time.Second || h.Patience() != 30*time.Second || !IsURL(h.Health) {
		t.Errorf("%+v", h)
	}
	for line, reason := range map[string]string{
		"pid_file: nginx.pid":         "not an absolute path",
		"check: nginx -t {dir} | cat": "needs a shell",
		"health: 'http://'":           "is no URL",
		"aply: nginx -s reload":       "hooks.apply",
	} {
		cfg, err := Parse([]byte(file + "      " + line + "\n"))
		if err == nil {
			err = cfg.Validate()
		}
		if err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%s: %v, want %q", line, err, reason)
		}
	}
}
