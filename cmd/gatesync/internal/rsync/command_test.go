package rsync

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/rsync/transfer"
)

func parse(line string) (*Command, error) {
	return Parse(strings.Fields(line), Environment{Stdin: strings.NewReader("\ufeff# comment\r\n\n+ keep\r\n; comment\n*.bak\n")})
}

func TestSpellingsOfOneCommand(t *testing.T) {
	want, err := parse("--delete -rlptgoDv -e ssh a/ h:b")
	if err != nil || !want.Delete || !want.Times || want.shell != "ssh" || want.Destination != "b" || want.newOption != "-D" {
		t.Fatalf("%+v, %v", want, err)
	}
	want.newOption = ""
	for _, line := range []string{
		"--delete -arve ssh a/ h:b", "a/ -avessh h:b --delete", "-avz -e=ssh --delete -- a/ h:b",
		"--no-perms --archive --verbose --rsh=ssh --delete a/ h:b", "--compress -va --rsh ssh a/ --delete h:b",
	} {
		if got, err := parse(line); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v", line, got, err)
		}
	}
}

func TestValues(t *testing.T) {
	c, err := parse("-a --no-perms --timeout 7 --chown=u: --exclude=x --exclude=! --exclude-from=- -- -a b")
	if err != nil {
		t.Fatal(err)
	}
	if c.Perms || c.Timeout != 7*time.Second || c.Chown != "u" || c.Sources[0] != "-a" {
		t.Errorf("%+v", c)
	}
	if len(c.Rules) != 2 || c.Rules[0].Pattern != "keep" || c.Rules[1].Pattern != "*.bak" {
		t.Errorf("rules: %+v", c.Rules)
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
		"-avE a b":                {1, "option -E is"},
		"--write-batch=x a b":     {1, "option --write-batch is"},
		"--devices a b":           {1, "option --devices is"},
		"--server a b":            {1, "own protocol"},
		"a h::module":             {1, "rsync daemons"},
		"g:a h:b":                 {1, "both"},
		"a h:b c":                 {1, "one host"},
		"--filter=x a b":          {1, "no filter rule"},
		"--no-exclude a b":        {1, "--no-exclude is"},
		"--info=loud a b":         {1, "progress2"},
		"--stats=1 a b":           {1, "--stats takes no value"},
		"a b -e":                  {1, "-e needs a value"},
		"--delete a b":            {1, "needs -r"},
		"-a a":                    {1, "a destination"},
		"--bwlimit=fast a b":      {1, "--bwlimit"},
		"--timeout=-1 a b":        {1, "--timeout"},
		"--chown=a:b:c a b":       {1, "--chown"},
		"--chmod=rw a b":          {1, "--chmod"},
		"--exclude-from=none a b": {11, "none"},
	} {
		_, err := parse(line)
		var e *transfer.Error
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
		{"Dg+s,D+t,F4755", 0o755, 0o4755, 0o3755},
		{"+w", 0o444, 0o644, 0o644},
		{"Fgo=,a-s", 0o755, 0o700, 0o755},
	} {
		var m transfer.Chmod
		if err := m.Add(c.items); err != nil {
			t.Fatal(err)
		}
		if file, dir := m.Apply(c.from, false, 0o022), m.Apply(c.from, true, 0o022); file != c.file || dir != c.dir {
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
