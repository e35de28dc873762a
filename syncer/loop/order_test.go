package loop

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

// parseStep reads "+path text" (a new file), "~path text" (a replaced one), "-path text" (a
// removal), "+path -> target" (a link) and "+path/" (a directory).
func parseStep(line string) Step {
	path, text, _ := strings.Cut(line[1:], " ")
	entry := manifest.Entry{Kind: manifest.File, Digest: manifest.DigestOf([]byte(text))}
	op := PutFile
	if target, isLink := strings.CutPrefix(text, "-> "); isLink {
		entry, op = manifest.Entry{Kind: manifest.Symlink, Target: target}, PutSymlink
	}
	if dir, isDir := strings.CutSuffix(path, "/"); isDir {
		path, entry, op = dir, manifest.Entry{Kind: manifest.Dir}, PutDir
	}
	s := Step{Path: manifest.Path(path), Op: op}
	if line[0] == '-' {
		s.Op = Remove
	} else {
		s.New.Entry = entry
	}
	if line[0] != '+' {
		s.Expect.Entry = entry
	}
	return s
}

func TestArrange(t *testing.T) {
	for _, test := range []struct{ name, preset, want string }{
		{"directories first, removals last", "plain", "+a/, +a/b/, +a/b/f 1, +c 2, -old/x 3, -old/"},
		{"a link after its target, and after links to it", "plain",
			"+releases/, +releases/v2/, +releases/v2/f 2, +z/f 1, ~current -> releases/v2, +app -> current/f"},
		{"an old name directly before the new one", "plain", "+a 1, -old-b 2, +b 2, +c 3, -other 4"},
		{"what an API names, then the API", "wso2", "+endpoints/e.xml 1, ~sequences/s.xml 2, ~api/a.xml 3"},
		{"the old version before its successor", "wso2", "~endpoints/e.xml 1, -api/a_1.0.0.xml 2, +api/a_1.0.1.xml 3, -sequences/s.xml 4"},
		{"a renamed file directly before its new name", "wso2", "-api/other.xml 1, -api/a.xml 2, +api/b.xml 2"},
		{"nginx.conf after the links that it includes", "nginx",
			"+sites-available/s 1, +sites-enabled/s -> ../sites-available/s, ~nginx.conf 2, -certificates/old.pem 3"},
	} {
		var want []Step
		for _, line := range strings.Split(test.want, ", ") {
			want = append(want, parseStep(line))
		}
		for seed := range uint64(20) {
			got := slices.Clone(want)
			rand.New(rand.NewPCG(seed, 1)).Shuffle(len(got), func(i, j int) { got[i], got[j] = got[j], got[i] })
			Arrange(got, manifest.OrderOf(test.preset))
			if !slices.Equal(paths(got), paths(want)) {
				t.Errorf("%s: got %q, want %q", test.name, paths(got), paths(want))
				break
			}
		}
	}
}

func TestCutKeepsBothNamesOfAFileTogether(t *testing.T) {
	steps := []Step{parseStep("+a 1"), parseStep("-b 2"), parseStep("+c 2"), parseStep("-d 3")}
	for n, want := range map[int]int{1: 1, 2: 1, 3: 3, 4: 4} {
		if got := Cut(steps, n); got != want {
			t.Errorf("Cut after %d: %d, want %d", n, got, want)
		}
	}
}

// Links that lead to each other have no right order, and must not keep the others.
func TestArrangeTakesLinksInACircle(t *testing.T) {
	steps := []Step{parseStep("+a -> b"), parseStep("+b -> c/x"), parseStep("+c -> a"), parseStep("+f 1")}
	Arrange(steps, manifest.Order{})
	if got := paths(steps); len(got) != 4 || got[0] != "f" {
		t.Errorf("got %q", got)
	}
}

func paths(steps []Step) (out []manifest.Path) {
	for _, s := range steps {
		out = append(out, s.Path)
	}
	return out
}
