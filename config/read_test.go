package config_test

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/gatesync/gatesync/config"
)

// Values that people type, and what each of them means.
func TestTypedValues(t *testing.T) {
	t.Setenv("HOME", "/home/op")
	tree := func(c config.Config) config.Tree { return c.Trees[0] }
	for _, c := range []struct {
		text string
		got  func(config.Config) any
		want any
	}{
		{`voters: "3"`, func(c config.Config) any { return c.Voters }, 3},
		{`voters: 3.0`, func(c config.Config) any { return c.Voters }, 3},
		{`voters: 07`, func(c config.Config) any { return c.Voters }, 7},
		{`voters:`, func(c config.Config) any { return c.Voters }, 5},
		{`history: {revisions: 1.000.000}`, func(c config.Config) any { return c.History.Revisions }, uint64(1_000_000)},
		{`history: {revisions: 10 000}`, func(c config.Config) any { return c.History.Revisions }, uint64(10_000)},
		{`history: {revisions: 1e5}`, func(c config.Config) any { return c.History.Revisions }, uint64(100_000)},
		{`history: {revisions: 100_000}`, func(c config.Config) any { return c.History.Revisions }, uint64(100_000)},
		{`history: {keep: 2 weeks}`, func(c config.Config) any { return c.History.Keep.Std() }, 14 * 24 * time.Hour},
		{`scan_interval: 5 minutes`, func(c config.Config) any { return c.Scan.Std() }, 5 * time.Minute},
		{`scan_interval: 1 hour and 30 min`, func(c config.Config) any { return c.Scan.Std() }, 90 * time.Minute},
		{`scan_interval: 1,5h`, func(c config.Config) any { return c.Scan.Std() }, 90 * time.Minute},
		{`free_reserve: 256 MB`, func(c config.Config) any { return c.FreeReserve }, config.Size(256 << 20)},
		{`free_reserve: 1,5 GB`, func(c config.Config) any { return c.FreeReserve }, config.Size(1536 << 20)},
		{`free_reserve: 2 gigabytes`, func(c config.Config) any { return c.FreeReserve }, config.Size(2 << 30)},
		{`free_reserve: 1.125GB`, func(c config.Config) any { return c.FreeReserve }, config.Size(1152 << 20)},
		{"seeds:\n- gw2:1\n-\n- # gw3 is gone\n", func(c config.Config) any { return c.Seeds }, []string{"gw2:1"}},
		{`limit: 10 MB/s`, func(c config.Config) any { return c.Limit }, config.Rate(10 << 20)},
		{`listen: 7000`, func(c config.Config) any { return c.Listen }, "0.0.0.0:7000"},
		{`listen: 10.0.0.1`, func(c config.Config) any { return c.Listen }, "10.0.0.1:7946"},
		{`seeds: gw2, gw3:7000`, func(c config.Config) any { return strings.Join(c.Seeds, " ") }, "gw2:7946 gw3:7000"},
		{`http: off`, func(c config.Config) any { return c.HTTP }, ""},
		{`http: 9000`, func(c config.Config) any { return c.HTTP }, "127.0.0.1:9000"},
		{`log: {level: WARNING}`, func(c config.Config) any { return c.Log.Level }, "warn"},
		{`trees: {name: t, path: ~/conf}`, func(c config.Config) any { return tree(c).Path }, "/home/op/conf"},
		{`trees: [{name: t, path: /t, preset: WSO2}]`, func(c config.Config) any { return tree(c).Preset }, "wso2"},
		{`trees: [{name: t, path: /t, nudge: yes}]`, func(c config.Config) any { return tree(c).Nudge }, true},
		{`trees: [{name: t, path: /t, ignore: "*.tmp"}]`, func(c config.Config) any { return tree(c).Ignore }, []string{"*.tmp"}},
		{"trees:\n- name: t\n  path: /t\n  ignore: |\n    # logs\n    *.log\n    !a b.log\n", func(c config.Config) any { return tree(c).Ignore }, []string{"*.log", "!a b.log"}},
		{`trees: [{name: t, path: /t, ignore: ["*.log", !audit.log ]}]`, func(c config.Config) any { return tree(c).Ignore }, []string{"*.log", "!audit.log"}},
		{"log: {level: debug}\n---\n# nothing\n", func(c config.Config) any { return c.Log.Level }, "debug"},
	} {
		cfg, err := config.Load(write(t, "name: a\n"+c.text), config.Source{})
		if err != nil {
			t.Errorf("%s: %v", c.text, err)
		} else if got := c.got(cfg); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: is read as %v, want %v", c.text, got, c.want)
		}
	}
}

// A settings file that `init` of the first version has written still means the same.
func TestFileOfTheFirstVersion(t *testing.T) {
	text, err := os.ReadFile("testdata/written-by-init.yaml")
	if err != nil {
		t.Fatal(err)
	}
	dir := write(t, string(text))
	got, err := config.Load(dir, config.Source{})
	if err != nil {
		t.Fatal(err)
	}
	want := config.Default()
	want.DataDir, want.Name, want.Listen, want.Seeds, want.Share = dir, "gw1", "10.0.0.1:7946", []string{"10.0.0.2:7946"}, "/mnt/nfs/exchange"
	want.Trees = []config.Tree{
		{Name: "server", Path: "/opt/gw/deployment/server", Preset: "wso2", Ignore: []string{"*.tmp", "a: #b", "~x"}, Storage: "auto"},
		{Name: "conf", Path: "/etc/gw conf", Preset: "plain", Write: "never", Edits: "report"},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("it is read as\n%+v, want\n%+v", got, want)
	}
}

// Values that could mean something else are refused, with line, key and value.
func TestRefusedValues(t *testing.T) {
	for text, want := range map[string]string{
		"history: {revisions: 100.000}": `line 2: history.revisions: "100.000" can be read in two ways: ` +
			`write 100000, without a separator, or 100`,
		"free_reserve: 1.500 MB":            `line 2: free_reserve: "1.500 MB" can be read in two ways: write 1500, without a separator, or 1.5`,
		"guard: {max_delete: {count: 2.5}}": `guard.max_delete.count: "2.5" is no whole number`,
		"guard: {max_delete: {count: 020}}": `guard.max_delete.count: "020" begins with a zero`,
		"free_reserve: 1.024 MB":            `can be read in two ways`,
		"voters: three":                     `voters: "three" is no number`,
		"history: {revisions: -5}":          `history.revisions: "-5" is negative`,
		"scan_interval: 90":                 `scan_interval: "90" is no duration`,
		"reap_after: 1 M":                   `reap_after: "1 M" is no duration`,
		"guard: 5":                          `guard: "5" was found where these keys are expected: max_delete`,
		"listen: {port: 7946}":              `listen: "a group of keys" was found where one value is expected`,
		"voters: 3\nvoters: 5":              `line 3: the key "voters" is already set in line 2`,
		"seeds: ['a:1']\nseeds: ['b:1']": `the key "seeds" is already set in line 2: write one list, for example ` +
			`seeds: ["a:1", "b:1"]`,
		"voters: 4":          `line 2: voters: "4" is not one of 1, 3, 5, 7`,
		"trees:\n- path: /t": `line 3: trees[0].name: "" is no tree name`,
		"trees:\n- {name: t, path: /t, ignore: [\n  *.tmp]}":     `a value that begins with * or & needs quotation marks`,
		"trees:\n- {name: t, path: /t, ignore: '*.tmp, *.bak'}":  `"*.tmp, *.bak" is one pattern: write several as a list`,
		"trees:\n- name: t\n  path: /t\n  ignore:\n    - #*#\n":  `line 6: trees[0].ignore[0]: "#*#" is a comment for YAML: put it in quotation marks`,
		"guard:\n\tmax_delete: {count: 1}":                       "line 3: the line is indented with a tab",
		"---\nlog: {level: debug}":                               "line 3: a second YAML document begins here",
		"advertise: fe80::1":                                     "an IPv6 address needs brackets",
		"# M\xfcnchen":                                           `line 2: is not UTF-8 ("# M\xfcnchen"): save the file as UTF-8`,
		"lissten: x\nvoters: many\nlog: {level: loud, form: js}": `unknown key "log.form"; did you mean "log.format"?`,
	} {
		dir := write(t, "name: a\n"+text)
		_, err := config.Load(dir, config.Source{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error %v, want it to contain %s", text, err, want)
		} else if !strings.HasPrefix(err.Error(), config.Path(dir)) {
			t.Errorf("%q: error %v does not begin with the file", text, err)
		}
	}
}

// An error about a variable or a flag names that, and not the file.
func TestErrorsNameVariableAndFlag(t *testing.T) {
	dir := write(t, "name: a\n")
	for want, src := range map[string]config.Source{
		`GATESYNC_VOTERS: "4" is not one of`:             {Environ: []string{"GATESYNC_VOTERS=4"}},
		`GATESYNC_HISTORY_KEEP: "long" is no duration`:   {Environ: []string{"GATESYNC_HISTORY_KEEP=long"}},
		`--log-level: "loud" is not one of debug, info`:  {Flags: map[string]string{"log.level": "loud"}},
		`--http: "http://x/" is no HOST:PORT: leave out`: {Environ: []string{"GATESYNC_HTTP=y"}, Flags: map[string]string{"http": "http://x/"}},
	} {
		if _, err := config.Load(dir, src); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("error %v, want %s", err, want)
		}
	}
	cfg, err := config.Load(dir, config.Source{Environ: []string{"GATESYNC_LOG_LEVEL=\"debug\"\r", "GATESYNC_VOTERS=", "GATESYNC_HTTP="}})
	if err != nil || cfg.Log.Level != "debug" || cfg.Voters != 5 || cfg.HTTP != "" {
		t.Errorf("level %q, voters %d, http %q, %v", cfg.Log.Level, cfg.Voters, cfg.HTTP, err)
	}
}

// Editors on Windows save the same settings in other encodings.
func TestEncodings(t *testing.T) {
	const text = "name: gw1\nshare: /mnt/münchen\n"
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	little, big := []byte{0xff, 0xfe}, []byte{0xfe, 0xff}
	for _, u := range utf16.Encode([]rune(windows)) {
		little, big = append(little, byte(u), byte(u>>8)), append(big, byte(u>>8), byte(u))
	}
	for name, file := range map[string]string{
		"UTF-8": text, "CRLF": windows, "BOM": "\ufeff" + text, "UTF-16LE": string(little), "UTF-16BE": string(big),
	} {
		cfg, err := config.Load(write(t, file), config.Source{})
		if err != nil || cfg.Name != "gw1" || cfg.Share != "/mnt/münchen" {
			t.Errorf("%s: name %q, share %q, %v", name, cfg.Name, cfg.Share, err)
		}
	}
	if _, err := config.Load(write(t, string(little[2:])), config.Source{}); err == nil || !strings.Contains(err.Error(), "UTF-16 without a byte-order mark") {
		t.Errorf("UTF-16 without a mark: %v", err)
	}
}

func TestStrayVariables(t *testing.T) {
	got := config.StrayVariables([]string{"GATESYNC_LOG_LEVL=debug", "GATESYNC_LOG_LEVEL=debug", "GATESYNC_PORT=tcp://x", "GATESYNC_SERVICE_HOST=x", "GATESYNC_TOKEN=x", "PATH=/bin"})
	if len(got) != 1 || got[0] != "GATESYNC_LOG_LEVL sets nothing; did you mean GATESYNC_LOG_LEVEL?" {
		t.Errorf("%q", got)
	}
}

func TestTypedPath(t *testing.T) {
	t.Setenv("HOME", "/home/op")
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for typed, want := range map[string]string{
		"~/gs": "/home/op/gs", "~": "/home/op", "/srv/~": "/srv/~", "x": filepath.Join(here, "x"), "~nobody-here/x": filepath.Join(here, "~nobody-here/x"),
	} {
		if got, err := config.TypedPath(typed); err != nil || got != want {
			t.Errorf("%s is %s, %v; want %s", typed, got, err, want)
		}
	}
	tree, err := config.ParseTree("server=~/conf,ignore=*.{tmp,bak},nudge=yes")
	if err != nil || tree.Path != "/home/op/conf" || len(tree.Ignore) != 1 || tree.Ignore[0] != "*.{tmp,bak}" || !tree.Nudge {
		t.Errorf("%+v, %v", tree, err)
	}
}
