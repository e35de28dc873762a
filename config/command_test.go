package config

import (
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestCommandWordsEqualThoseOfTheShell(t *testing.T) {
	pieces := []string{
		"a", "n", "t", "é", " ", " ", "\t", "'", "'", `"`, `"`, `\`, `\\`, "#", "''", `""`, "\\\n", `\$`, `\;`, ".", "*", "[^x]+", "{dir}", "=",
		"'\n'", `'$(|)'`,
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 400 {
		command := `printf '%s\0' first `
		for range 1 + random.IntN(8) {
			command += pieces[random.IntN(len(pieces))]
		}
		words, err := CommandWords(command)
		if err != nil && strings.ContainsAny(command, "|;") || unquotedLineBreak(command) {
			continue // an earlier piece has changed the meaning of this one
		}
		out, shellErr := exec.Command("/bin/sh", "-fc", command).Output()
		if strings.Contains(command, "$") && !strings.Contains(string(out), "$") {
			continue // the shell has expanded something
		}
		if (err != nil) != (shellErr != nil) || err == nil && strings.Join(words[2:], "\x00")+"\x00" != string(out) {
			t.Errorf("%q: %q, %v; the shell has %q, %v", command, words, err, out, shellErr)
		}
	}
}

// unquotedLineBreak reports whether a shell may see a second command.
func unquotedLineBreak(command string) bool {
	var s wordSplitter
	for rest := command; rest != ""; rest = rest[s.read(rest):] {
		if s.quote == 0 && (rest[0] == '\n' || rest[0] == '#' && strings.Contains(rest, "\n")) {
			return true
		}
	}
	return false
}

func TestCommandWordsOnSeveralLines(t *testing.T) {
	words, err := CommandWords("nginx -t # test\n  -c \\\n a\n")
	if !slices.Equal(words, []string{"nginx", "-t", "-c", "a"}) {
		t.Errorf("%q, %v", words, err)
	}
	for _, command := range []string{"nginx -t\nnginx -s reload", "kill $(cat pid)", "kill `cat pid`", "A=1 nginx", "! grep a b"} {
		if _, err := CommandWords(command); err == nil || !strings.Contains(err.Error(), "needs a shell") {
			t.Errorf("%q: %v", command, err)
		}
	}
}

func TestDirReachesTheProgramUnchanged(t *testing.T) {
	commands := [][]string{
		{"printf", "%s", "{dir}/x"},
		{"sh", "-c", `printf %s "$1"`, "sh", "{dir}/x"},
		{"env", "bash", "-euo", "pipefail", "-c", "printf %s {dir}/x"},
	}
	for _, script := range []string{
		`printf %s {dir}/x`, `printf %s "{dir}/x"`, `printf %s '{dir}/x'`, `: "it's" {dir} '"{dir}'; printf %s {dir}/x`,
		`printf %s "$(printf %s {dir})/x"`, `printf %s "$(printf %s "{dir}")"/x`, "a=`printf %s {dir}`; printf %s \"$a/x\"",
		"# it's {dir}\nprintf %s {dir}/x", `(sh -c "printf %s '{dir}/x'")`, `true && sh -ec 'printf %s {dir}/x'`,
		"cat <<END\n{dir}/x\nEND\n", "cat <<'END'\n{dir}/x\nEND\n", ": <<END\nit's\nEND\nprintf %s {dir}/x",
	} {
		commands = append(commands, []string{"sh", "-c", script}, []string{"bash", "-c", script})
	}
	for _, dir := range []string{"/plain", "/a b", "/it's \"a\" $HOME; `echo b` $(echo c) \\ \\\\ * #\n{dir}"} {
		for _, words := range commands {
			args := CommandArgs(words, dir)
			if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil || strings.TrimSuffix(string(out), "\n") != dir+"/x" {
				t.Errorf("%q prints %q, %v", args, out, err)
			}
		}
	}
}
