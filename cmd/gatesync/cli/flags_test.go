package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/gatesync/gatesync/transport"
)

// If no shell has replaced ~, gatesync does. It must not make a directory of that name.
func TestTildeIsTheHomeDirectory(t *testing.T) {
	home, work := t.TempDir(), t.TempDir()
	t.Setenv("HOME", home)
	t.Chdir(work)
	r := run(t, "init", "--data-dir=~/gs", "--name", "gw1", "--listen", "127.0.0.1:1", "--http=", "--tree=server=~/conf")
	if r.code != exitDone || !strings.Contains(r.out, filepath.Join(home, "gs")) {
		t.Fatalf("exit code %d, %s%s", r.code, r.out, r.stderr)
	}
	if made, err := os.ReadDir(work); err != nil || len(made) > 0 {
		t.Errorf("made in the working directory: %v, %v", made, err)
	}
	if r := runWith(t, []string{"GATESYNC_DATA_DIR=~/gs"}, "status"); !strings.Contains(r.stderr, filepath.Join(home, "gs")+" is not running") {
		t.Errorf("%q", r.stderr)
	}
}

// A node that an earlier version made in a directory called ~ is still found.
func TestNodeInADirectoryCalledTilde(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Chdir(t.TempDir())
	if r := run(t, "init", "--data-dir=./~/gs", "--name", "gw1", "--listen", "127.0.0.1:1", "--tree", "server="+t.TempDir()); r.code != exitDone {
		t.Fatal(r.stderr)
	}
	if r := run(t, "status", "--data-dir=~/gs"); !strings.Contains(r.stderr, "~/gs is not running") {
		t.Errorf("%q", r.stderr)
	}
}

// Other programs write token files in their own encodings, and with quotation marks.
func TestTokensAsTheyAreSaved(t *testing.T) {
	key := transport.Token{ID: "k-" + strings.Repeat("01", 10), Secret: make([]byte, 20), Fingerprint: strings.Repeat("ab", 32)}
	want := key.String()
	wide := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune(want + "\r\n")) {
		wide = append(wide, byte(u), byte(u>>8))
	}
	for name, saved := range map[string]string{"plain": want + "\n", "quoted": `"` + want + `"`, "BOM": "\ufeff" + want + "\r\n", "UTF-16": string(wide)} {
		file := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(file, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := (&pushFlags{tokenFiles: []string{file}}).parseToken(); err != nil || got.String() != want {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
	if got, err := (&pushFlags{token: "“" + want + "”"}).parseToken(); err != nil || got.String() != want {
		t.Errorf("in typographic quotation marks: %v, %v", got, err)
	}
}

// Flags accept numbers and durations as gatesync prints them.
func TestFlagsTakePrintedNumbersAndWords(t *testing.T) {
	for _, args := range [][]string{{"wait", "--revision", "12,345", "--timeout", "5 minutes"}, {"token", "--ttl", "30d"}, {"resync", "--from", "gw1"}} {
		if r := run(t, append(args, "--data-dir", "/nowhere/at/all")...); r.code != exitFailed || !strings.Contains(r.stderr, "does not exist") {
			t.Errorf("%q: exit code %d, %q", args, r.code, r.stderr)
		}
	}
}
