package rsync

import (
	"errors"
	"io/fs"
	"reflect"
	"strings"
	"testing"
	"time"
)

func readList(name string) ([]byte, error) {
	if name != "list" {
		return nil, fs.ErrNotExist
	}
	return []byte("# comment\r\n\n+ keep\r\n; comment\n*.bak\n"), nil
}

func TestSpellingsOfOneCommand(t *testing.T) {
	want := &Command{
		sources: []string{"a/"}, destination: "h:b", archive: true, recursive: true, perms: true, verbose: true, delete: true, shell: "ssh",
	}
	for _, line := range []string{
		"--delete -arve ssh a/ h:b", "a/ -avessh h:b --delete", "-avz -e=ssh --delete -- a/ h:b",
		"--no-perms --archive --verbose --rsh=ssh --delete a/ h:b", "--compress -va --rsh ssh a/ --delete h:b",
	} {
		if got, err := Parse(strings.Fields(line), readList); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v", line, got, err)
		}
	}
}

func TestValues(t *testing.T) {
	c, err := Parse(strings.Fields("-a --no-perms --timeout 7 --chown=u: --exclude=x --exclude=! --exclude-from=list -- -a b"), readList)
	if err != nil {
		t.Fatal(err)
	}
	if c.perms || c.timeout != 7*time.Second || c.owner != "u" || c.sources[0] != "-a" {
		t.Errorf("%+v", c)
	}
	if got := strings.Join(c.filter.patterns("", ""), " "); got != "/**/*.bak !/**/keep" {
		t.Errorf("patterns: %s", got)
	}
	for text, want := range map[string]int64{"0": 0, "100": 102400, "1.5m": 3 << 19, "2KB": 2000, "1MiB": 1 << 20, "600b": 600} {
		if got, err := parseRate(text); got != want || err != nil {
			t.Errorf("--bwlimit=%s: %d, %v; want %d", text, got, err, want)
		}
	}
}

func TestRefusalsNameTheOption(t *testing.T) {
	for line, want := range map[string]struct {
		code int
		text string
	}{
		"-avH a b":                {1, "option -H is"},
		"--delete-after a b":      {1, "option --delete-after is"},
		"--filter=x a b":          {1, "option --filter is"},
		"--stats=1 a b":           {1, "--stats takes no value"},
		"a b -e":                  {1, "-e needs a value"},
		"--delete a b":            {1, "needs -r"},
		"-a a":                    {1, "a destination"},
		"--bwlimit=fast a b":      {1, "--bwlimit"},
		"--timeout=-1 a b":        {1, "--timeout"},
		"--chown=a:b:c a b":       {1, "--chown"},
		"--chmod=rw a b":          {1, "--chmod"},
		"--chmod=Dg+s a b":        {1, "setgid"},
		"--chmod=D2775 a b":       {1, "setgid"},
		"--exclude-from=none a b": {11, "none"},
	} {
		_, err := Parse(strings.Fields(line), readList)
		var e *Error
		if !errors.As(err, &e) || e.Code != want.code || !strings.Contains(e.Error(), want.text) {
			t.Errorf("%s: %v; want code %d and %q", line, err, want.code, want.text)
		}
	}
}

func TestChmod(t *testing.T) {
	for _, c := range []struct {
		items           string
		from, file, dir uint32
	}{
		{"D750,F640", 0o777, 0o640, 0o750},
		{"ug+w,o-r", 0o444, 0o660, 0o660},
		{"u=rwX,go=rX", 0o600, 0o644, 0o755},
		{"a+X", 0o700, 0o711, 0o711},
		{"+w", 0o444, 0o644, 0o644},
		{"Fgo=,a-s", 0o755, 0o700, 0o755},
	} {
		var m chmod
		if err := m.add(c.items); err != nil {
			t.Fatal(err)
		}
		if file, dir := m.apply(c.from, false, 0o022), m.apply(c.from, true, 0o022); file != c.file || dir != c.dir {
			t.Errorf("%s of %o: %o and %o, want %o and %o", c.items, c.from, file, dir, c.file, c.dir)
		}
	}
}

func TestRsyncPathStartsGatesync(t *testing.T) {
	for command, want := range map[string]string{
		"": "", "rsync": "gatesync", "sudo -u gw /usr/bin/rsync": "sudo -u gw gatesync", "sudo /opt/gatesync": "sudo /opt/gatesync",
	} {
		if got := remoteProgram(command); got != want {
			t.Errorf("%q: %q, want %q", command, got, want)
		}
	}
}
