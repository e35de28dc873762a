package config_test

import (
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/config"
)

var treeFiles = map[string]string{
	"block": `name: gw1
trees: # one
  # two
  - name: a.b # three
    path: /a
    ignore: # four
      - "*.tmp" # five
      # six
      - logs/
    hooks:
      apply: reload # seven
    rollout: # eight
  - path: /c
    name: c
voters: 3
`,
	"first key":  "name: gw1\ntrees:\n- ignore: [x] # one\n  name: a.b\n  path: /a\n-\n  name: c\n  path: /c\n",
	"flow items": "name: gw1\ntrees:\n- {name: a.b, path: /a, ignore: [x, 'y]'], hooks: {apply: reload}} # one\n- {name: c, path: /c}\n",
	"flow":       "name: gw1\ntrees: [{name: a.b, path: /a}, {name: c, path: /c}] # one\n",
	"long values": "name: gw1\ntrees:\n- name: c\n  path: /c\n- name: a.b\n  path: /a\n  ignore: [\n    x, # one\n    y\n  ]\n" +
		"  hooks:\n    apply: >-\n      reload\n      now\n",
}

func settingOf(t *testing.T, dir, key string) config.Setting {
	t.Helper()
	_, all, err := config.Explain(dir, config.Source{})
	if err != nil {
		t.Fatal(err)
	}
	s, err := config.LookUp(all, key)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func requireComments(t *testing.T, dir, before string) {
	t.Helper()
	now, err := os.ReadFile(config.Path(dir))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(before) {
		if _, comment, ok := strings.Cut(line, "# "); ok && !strings.Contains(string(now), "# "+comment) {
			t.Errorf("the comment %q is gone:\n%s", comment, now)
		}
	}
}

func TestSetAndUnsetEveryKeyOfATree(t *testing.T) {
	values := [][2]string{
		{"path", "/new, {dir}"}, {"preset", "nginx"}, {"ignore", "*.{a,b}, !keep, #*#"}, {"storage", "local"}, {"write", "never"},
		{"edits", "report"}, {"nudge", "true"}, {"mode_mask", "0022"}, {"owner", "0:0"}, {"hooks.check", "test -d {dir}"},
		{"hooks.apply", "sh -c 'a, b: #c'"}, {"hooks.health", "http://127.0.0.1:1/"}, {"hooks.timeout", "1m"}, {"hooks.health_within", "2m"},
		{"hooks.health_after", "3s"}, {"hooks.pid_file", "/run/p"}, {"hooks.privileged", "true"}, {"rollout.canary", "2"},
		{"rollout.step", "50%"}, {"rollout.health_for", "5s"}, {"rollout.on_failure", "pause"}, {"standby", "/standby"},
		{"standby_after", "20s"}, {"standby_return", "1h"}, {"link", "/link"},
	}
	for name, text := range treeFiles {
		t.Run(name, func(t *testing.T) {
			dir := write(t, text)
			for _, v := range values {
				key := "trees.a.b." + v[0]
				if err := config.Set(dir, key, v[1]); err != nil {
					t.Fatalf("%s: %v", key, err)
				}
				if got := settingOf(t, dir, key).Value; got != v[1] {
					t.Errorf("%s is %q, want %q", key, got, v[1])
				}
			}
			for i := len(values) - 1; i > 0; i-- {
				key := "trees.a.b." + values[i][0]
				if err := config.Unset(dir, key); err != nil {
					t.Fatalf("%s: %v", key, err)
				}
				if s := settingOf(t, dir, key); s.From != config.FromDefault {
					t.Errorf("after unset: %+v", s)
				}
			}
			requireComments(t, dir, text)
		})
	}
}

func TestRemoveAndAddTrees(t *testing.T) {
	added := config.Tree{
		Name: "new", Path: "/n", Ignore: []string{"*.{a,b}"}, Write: "never", Nudge: true, Hooks: config.Hooks{Check: "a {dir}", Apply: "b"},
	}
	for name, text := range treeFiles {
		t.Run(name, func(t *testing.T) {
			dir := write(t, text)
			check := func(err error, trees int) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
				cfg, err := config.Load(dir, config.Source{})
				if err != nil || len(cfg.Trees) != trees || trees > 0 && !reflect.DeepEqual(cfg.Trees[0], added) {
					t.Fatalf("%+v, %v", cfg.Trees, err)
				}
			}
			check(addTrees(dir, []config.Tree{added}), 3)
			check(removeTree(dir, "a.b"), 2)
			check(removeTree(dir, "c"), 1)
			check(removeTree(dir, "new"), 0)
			check(addTrees(dir, []config.Tree{added}), 1)
			requireComments(t, dir, text)
		})
	}
}

func TestEditsOfTreesRefuseMistakes(t *testing.T) {
	dir := write(t, treeFiles["block"])
	for want, err := range map[string]error{
		`did you mean "trees.c.preset"?`: config.Set(dir, "trees.c.prest", "nginx"),
		"cannot be renamed":              config.Set(dir, "trees.c.name", "d"),
		"no well-formed pattern":         config.Set(dir, "trees.c.ignore", "[a"),
		"has no default":                 config.Unset(dir, "trees.c.path"),
		"already has a tree c":           addTrees(dir, []config.Tree{{Name: "c", Path: "/d"}}),
		"/c/d":                           addTrees(dir, []config.Tree{{Name: "d", Path: "/c/d"}}),
		`no tree "d"`:                    removeTree(dir, "d"),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if b, err := os.ReadFile(config.Path(dir)); string(b) != treeFiles["block"] {
		t.Errorf("the file has changed: %s %v", b, err)
	}
}

func addTrees(dir string, trees []config.Tree) error { return config.Edit(dir, trees, nil, false) }

func removeTree(dir, name string) error {
	return config.Change{RemoveTrees: []string{name}}.Apply(dir, nil)
}
