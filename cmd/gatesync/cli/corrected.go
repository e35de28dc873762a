package cli

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/internal/command/whichtree"
	"github.com/gatesync/gatesync/internal/host/account"
)

// This file prints the command lines among which a user has to choose.

// commandLine is a command as the user has typed it.
type commandLine struct {
	cmd  *cobra.Command
	rest []string // flags and arguments
	sudo string   // what has run the program as another user, with a blank behind it
}

func (a *app) commandLine(root *cobra.Command, args []string) commandLine {
	cmd, rest, _ := root.Find(args) // the command has run, so it was found
	line := commandLine{cmd: cmd, rest: rest}

	switch me, err := account.Current(); {
	case a.variable("SUDO_USER") == "":
	case os.Geteuid() == 0 || err != nil:
		line.sudo = "sudo "
	default:
		line.sudo = "sudo -u " + text.Quote(me.Username) + " "
	}
	return line
}

// corrections returns the message for an error that asks for a choice, with a command for each answer. It is "" for other errors.
func (l commandLine) corrections(err error) string {
	if doubt, ok := errors.AsType[*whichtree.Doubt](err); ok {
		trees := slices.Sorted(slices.Values(doubt.Trees))
		return doubt.Error() + choiceLines(lists.Map(trees, func(tree string) string {
			return l.rewritten(doubt.Rewrites, tree).inTree(tree)
		}))
	}
	if several, ok := errors.AsType[*client.NameError](err); ok {
		return several.Error() + choiceLines(lists.Map(several.Files, func(f client.File) string {
			return l.replace("", several.Name, several.WordFor(f)).inTree(f.Tree)
		}))
	}
	return ""
}

// maxChoices is how many commands a message offers.
const maxChoices = 20

func choiceLines(commands []string) string {
	if more := len(commands) - maxChoices; more > 0 {
		commands = append(commands[:maxChoices], "… and "+text.Count(more)+" more")
	}
	return "\n  " + strings.Join(commands, "\n  ")
}

// rewritten returns the line with the rewrites that a tree needs.
func (l commandLine) rewritten(rewrites []whichtree.Rewrite, tree string) commandLine {
	for _, r := range rewrites {
		if r.Tree == tree {
			l = l.replace(r.Flag, r.Typed, r.Meant)
		}
	}
	return l
}

// replace returns the line with another word in place of the last value of a flag that equals old. If old is "", it adds the flag.
// The flag "" stands for the arguments.
func (l commandLine) replace(flag, old, word string) commandLine {
	if old == "" {
		l.rest = append([]string{"--" + flag, word}, l.rest...)
		return l
	}

	l.rest = slices.Clone(l.rest)
	for i, owner := range slices.Backward(l.owners()) {
		isJoined := owner == "--" && l.rest[i] == "--"+flag+"="+old
		if isJoined || owner == flag && l.rest[i] == old {
			l.rest[i] = strings.TrimSuffix(l.rest[i], old) + word
			break
		}
	}
	return l
}

// owners returns for each word the name of the flag whose value it is. That is "" for an argument, and "--" for a flag itself.
func (l commandLine) owners() []string {
	owners := make([]string, len(l.rest))
	for i := 0; i < len(l.rest) && l.rest[i] != "--"; i++ {
		word := l.rest[i]
		if !strings.HasPrefix(word, "-") {
			continue
		}
		owners[i] = "--"

		flag := l.cmd.Flags().Lookup(strings.TrimPrefix(word, "--"))
		if len(word) == len("-m") {
			flag = l.cmd.Flags().ShorthandLookup(word[1:])
		}
		if flag != nil && flag.NoOptDefVal == "" && i+1 < len(l.rest) {
			i++
			owners[i] = flag.Name
		}
	}
	return owners
}

// inTree returns the line with --tree, as it is typed into a shell.
func (l commandLine) inTree(tree string) string {
	words := lists.Map(append([]string{"--tree", tree}, withoutTreeFlag(l.rest)...), quoteArgument)
	return l.sudo + l.cmd.CommandPath() + " " + strings.Join(words, " ")
}

// plainFlag matches a flag that the shell leaves as it is.
var plainFlag = regexp.MustCompile(`^-[\w./:=-]*$`)

func quoteArgument(word string) string {
	if plainFlag.MatchString(word) {
		return word
	}
	return text.Quote(word)
}

// withoutTreeFlag removes a --tree from arguments, because it would overrule the new one.
func withoutTreeFlag(args []string) (rest []string) {
	for i := 0; i < len(args); i++ {
		switch arg := args[i]; {
		case arg == "--":
			return append(rest, args[i:]...)
		case arg == "--tree":
			i++ // its value
		case !strings.HasPrefix(arg, "--tree="):
			rest = append(rest, arg)
		}
	}
	return rest
}
