package cli

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/internal/testbed/docpage"
)

// allTopics returns the topics, and a root that also has the commands that cobra adds.
func allTopics() (*cobra.Command, []topic) {
	root, topics := &cobra.Command{Use: "gatesync"}, (&app{}).topics()
	addCommands(root, topics)
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	return root, topics
}

func TestManualOfCommands(t *testing.T) {
	root, topics := allTopics()
	var b strings.Builder
	for _, topic := range topics {
		fmt.Fprintf(&b, "## %s\n\n| `help %s` | purpose |\n|---|---|\n", topic.title, topic.name)
		for _, cmd := range topic.listed(root) {
			var subs []string
			for _, sub := range cmd.Commands() {
				subs = append(subs, "`"+sub.Name()+"`")
			}
			does := cmd.Short
			if subs != nil {
				does += " (" + strings.Join(subs, ", ") + ")"
			}
			fmt.Fprintf(&b, "| `%s` | %s |\n", cmd.Name(), does)
		}
		b.WriteString("\n")
	}
	b.WriteString("## Other ways\n\nThe help leaves these out, because it shows one way for each task. They work all the same.\n\n")
	b.WriteString("| command or flag | the help shows |\n|---|---|\n")
	for _, o := range overlaps() {
		fmt.Fprintf(&b, "| `%s%s` | `%s` |\n", o.command, optional(" --%s", o.flag), o.instead)
	}
	b.WriteString("\n## Exit codes\n\n| code | meaning |\n|---|---|\n")
	for code, meaning := range exitMeanings() {
		fmt.Fprintf(&b, "| %d | %s |\n", code, meaning)
	}
	docpage.Check(t, "../../../docs/reference/commands.md", "commands", b.String()+"\n"+exitNotes)
}

func TestHelpFitsOnOneScreen(t *testing.T) {
	for _, args := range [][]string{{}, {"-h"}, {"--help"}, {"help"}} {
		if r := run(t, args...); r.code != 0 || r.out != firstScreen() {
			t.Errorf("%q: %+v", args, r)
		}
	}
	for i, line := range strings.Split(firstScreen(), "\n") {
		if i >= 40 || utf8.RuneCountInString(line) > 80 {
			t.Errorf("line %d is off the screen: %s", i+1, line)
		}
	}
}

func TestHelpLeadsToEveryCommand(t *testing.T) {
	root, topics := allTopics()
	hideOverlaps(root)
	all := run(t, "help", "all").out
	for i, topic := range topics {
		r := run(t, "help", topic.name)
		if r.code != 0 || i > 0 && !strings.Contains(firstScreen(), " "+topic.name+",") {
			t.Errorf("topic %s is not offered: %+v", topic.name, r)
		}
		for _, cmd := range topic.listed(root) {
			row := "\n  " + cmd.Name() + " "
			if !strings.Contains(r.out, row) || !strings.Contains(all, row) || i == 0 && !strings.Contains(firstScreen(), " "+cmd.Name()) {
				t.Errorf("%s is not listed", cmd.Name())
			}
		}
	}
	if r := run(t, "help", "members"); !strings.HasSuffix(r.out, run(t, "members", "-h").out) {
		t.Errorf("the topic hides the command: %s", r.out)
	}
	if r := run(t, "help", "exit-codes"); r.code != 0 || !strings.Contains(r.out, "5  no quorum") {
		t.Errorf("%+v", r)
	}
}

func TestOverlapsWorkAndAreNotOffered(t *testing.T) {
	for _, o := range overlaps() {
		words := strings.Fields(o.command)
		own := run(t, append(words, "-h")...)
		if own.code != 0 || !strings.Contains(own.out, "gatesync "+o.command) {
			t.Errorf("%s has no help of its own: %+v", o.command, own)
		}

		list, row := run(t, "help", "all").out, "\n  "+words[0]+" "
		if len(words) > 1 {
			list, row = run(t, words[0], "-h").out, "\n  "+words[1]+" "
		}
		if o.flag != "" {
			list, row = own.out, "  --"+o.flag+" "
		}
		if strings.Contains(list, row) {
			t.Errorf("the help offers %+v:\n%s", o, list)
		}
	}
}

func TestHintsAreNoCommands(t *testing.T) {
	for names, hint := range hints() {
		for name := range strings.SplitSeq(names, ",") {
			for _, rest := range []string{"", " x", " --other"} {
				r := runWith(t, []string{"GATESYNC_DATA_DIR=" + t.TempDir()}, strings.Fields(name+rest)...)
				if r.code != exitUsage || !strings.Contains(r.stderr, hint[0]) {
					t.Errorf("%s: %+v", name+rest, r)
				}
			}
		}
	}
}

func TestHelpTeachesCommandsThatExist(t *testing.T) {
	_, topics := allTopics()
	var lines []string
	for _, topic := range topics {
		lines = append(lines, topic.tasks)
	}
	for _, hint := range hints() {
		lines = append(lines, hint...)
	}
	for _, m := range regexp.MustCompile("gatesync ([^`#\n]+)").FindAllStringSubmatch(strings.Join(lines, "\n"), -1) {
		cmd, rest, err := (&app{}).root().Find(strings.Fields(m[1]))
		if err == nil {
			err = cmd.ParseFlags(rest)
		}
		if err == nil {
			err = cmd.ValidateArgs(cmd.Flags().Args())
		}
		if err != nil {
			t.Errorf("%s: %v", m[0], err)
		}
	}
}
