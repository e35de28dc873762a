package target

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
)

// SSHWords splits an ssh command with its options into words. Quotes and backslashes work as in a shell.
func SSHWords(command string) ([]string, error) {
	if !strings.ContainsAny(command, `'"\`) {
		return strings.Fields(command), nil
	}
	return config.CommandWords(command)
}

// CommandLine returns the words that run a shell command on the other host. ssh is the ssh command with
// its options, and may be empty.
func (t SSH) CommandLine(ssh []string, command string) []string {
	line := slices.Clone(ssh)
	if len(line) == 0 {
		line = []string{"ssh"}
	}
	if t.Port != "" {
		line = append(line, "-p", t.Port)
	}
	if t.User != "" {
		line = append(line, "-l", t.User)
	}
	return append(line, "--", t.Host, command)
}

// plainCommand matches a shell command that means the same without its quotes.
var plainCommand = regexp.MustCompile(`^([-\w./=:@+ ]|'[-\w./=:@+]+')*$`)

// RsyncLine is CommandLine for the -e of rsync. A program other than ssh may run its arguments, so it gets no "--",
// and separate words. ssh gets the quoted command, which a script behind a key may compare.
func (t SSH) RsyncLine(shell []string, command string) []string {
	line, words := t.CommandLine(shell, command), []string{command}
	if len(shell) == 0 || slices.ContainsFunc(shell, func(word string) bool { return filepath.Base(word) == "ssh" }) {
		return line
	}
	if plainCommand.MatchString(command) {
		words = strings.Fields(strings.ReplaceAll(command, "'", ""))
	}
	return slices.Concat(line[:len(line)-3], []string{t.Host}, words)
}

// remoteCommand returns the shell command that runs a program with arguments. The program may have
// several words, as in "sudo gatesync", and a word may begin with "~/". The shell expands nothing else.
func remoteCommand(program string, args []string) string {
	whole := quoteAll(append([]string{program}, args...), quote)
	words, err := config.CommandWords(program)
	if err != nil {
		return whole
	}
	for i, w := range words {
		words[i] = quote(w)
		if strings.HasPrefix(w, "~/") {
			words[i] = "~/" + quote(w[2:])
		}
	}
	split := strings.Join(words, " ") + " " + quoteAll(args, quote)
	if first, _, blank := strings.Cut(program, " "); blank && strings.Contains(first, "/") { // it may be one path with a blank
		return "test -x " + quote(program) + " && exec " + whole + " || exec " + split
	}
	return split
}

func quoteAll(words []string, quote func(string) string) string {
	return strings.Join(lists.Map(words, quote), " ")
}

// TreeWithRules is Tree with the rules of a push. It leaves them out if `receive --tree` cannot express
// one of the patterns. The greeting of the push has them in any case.
func (t SSH) TreeWithRules(name, preset string, ignore []string) (tree string, complete bool, err error) {
	if tree, err = t.Tree(name, preset, nil); err != nil {
		return "", false, err
	}
	bare := name + "=" + t.Path
	rules := strings.TrimPrefix(tree, bare)
	for _, pattern := range ignore {
		rules += ",ignore=" + pattern
	}
	if read, err := config.ParseTree("tree=/tree" + rules); err != nil || !slices.Equal(read.Ignore, ignore) {
		return bare, false, nil
	}
	return bare + rules, true, nil
}
