package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/manifest"
)

// version is one state of a file. The zero value is an absent file.
type version struct {
	mode    fs.FileMode
	content string
}

func (v version) side() history.Side {
	if v.mode == 0 {
		return history.Side{}
	}
	e := manifest.Entry{Kind: manifest.File, Mode: uint32(v.mode), Size: int64(len(v.content)), Digest: manifest.DigestOf([]byte(v.content))}
	return history.Side{Entry: e, Content: strings.NewReader(v.content)}
}

func compared(t *testing.T, name string, old, new version) client.Difference {
	t.Helper()
	d, err := history.Compare(manifest.Path(name), old.side(), new.side())
	if err != nil {
		t.Fatal(err)
	}
	return client.Difference{Difference: d}
}

// checkPatch gives the printed differences to patch and to git, and compares the files afterwards.
func checkPatch(t *testing.T, files map[string][2]version) {
	t.Helper()
	var printed bytes.Buffer
	out := (&app{Program: Program{Stdout: escapingWriter{&printed}}}).diffPrinter()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := out.show(compared(t, name, files[name][0], files[name][1])); err != nil {
			t.Fatal(err)
		}
	}
	for _, tool := range [][]string{{"patch", "-p1", "--force", "--fuzz=0"}, {"git", "apply"}} {
		dir := t.TempDir()
		for name, v := range files {
			if v[0].mode != 0 {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(v[0].content), v[0].mode); err != nil {
					t.Fatal(err)
				}
			}
		}
		cmd := exec.CommandContext(t.Context(), tool[0], tool[1:]...)
		cmd.Dir, cmd.Stdin = dir, bytes.NewReader(printed.Bytes())
		cmd.Env = append(os.Environ(), "GIT_CEILING_DIRECTORIES="+filepath.Dir(dir))
		if said, err := cmd.CombinedOutput(); err != nil || bytes.Contains(said, []byte("(offset")) {
			t.Fatalf("%s: %v\n%.3000s\n%.3000s", tool[0], err, said, &printed)
		}
		for name, v := range files {
			content, _ := os.ReadFile(filepath.Join(dir, name))
			info, err := os.Stat(filepath.Join(dir, name))
			if (err != nil) != (v[1].mode == 0) || string(content) != v[1].content || err == nil && info.Mode()&0o100 != v[1].mode&0o100 {
				t.Errorf("%s: %q is %q (%v), want %+v", tool[0], name, content, err, v[1])
			}
		}
	}
}

func TestPatchAppliesEveryKindOfChange(t *testing.T) {
	versions := []version{{}, {0o644, ""}, {0o644, "1\n"}, {0o644, "1"}, {0o755, "1\n"}, {0o644, "\x1b[1m\xff\r\n2\r\n"}}
	names := []string{
		"plain", "Order API.xml", " blank ", `q"uo'te`, `\back`, "tab\tnew\nline", "größe \x1b\u009b\xff",
		"--- a", "Prereq", "@@ -1 +1 @@",
	}
	all := map[string][2]version{}
	for i, old := range versions {
		for j, new := range versions {
			if i == j {
				continue
			}
			// Alone, a file gets git's header only if it needs one. A plain edit follows it.
			files := map[string][2]version{"~last": {{0o644, "1\n"}, {0o644, "2\n"}}}
			for _, name := range names {
				files[name] = [2]version{old, new}
				all[fmt.Sprint(name, i, j)] = [2]version{old, new}
			}
			checkPatch(t, files)
		}
	}
	checkPatch(t, all)
}

func TestPatchAppliesRandomEdits(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	files := map[string][2]version{}
	for i := range 200 {
		var old, new strings.Builder
		for range r.IntN(300) {
			line := strings.Repeat("x", r.IntN(4)) + "\n"
			if r.IntN(2+i/4) > 0 {
				old.WriteString(line)
			}
			if r.IntN(2+i/4) > 0 {
				new.WriteString(line)
			}
		}
		files[fmt.Sprint(i)] = [2]version{{0o644, old.String() + "end"[:r.IntN(3)]}, {0o644, new.String() + "end"[:r.IntN(3)]}}
	}
	checkPatch(t, files)
}

func TestJSONOfALongDiff(t *testing.T) {
	d := compared(t, "a", version{}, version{0o644, strings.Repeat("日本\x7f\"\u009b\n", 30_000)})
	var out bytes.Buffer
	e := (&app{Program: Program{Stdout: escapingWriter{&out}}}).changesEncoder()
	e.change(d, "")
	if err := e.end(); err != nil {
		t.Fatal(err)
	}
	var got struct{ Path, What, Diff string }
	if err := json.Unmarshal(out.Bytes(), &got); err != nil || got.Path != "a" || got.What != "add" || got.Diff != d.Text {
		t.Errorf("%v: %.200s", err, &out)
	}
}
