package diagnosis

import (
	"regexp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/node/status"
)

// remoteFormat is the log format of the first version that takes commands from other members.
const remoteFormat = 5

var (
	quotedCommand = regexp.MustCompile("`((?:sudo )?(?:gatesync|systemctl|journalctl) [^`]+)`( there| on that node)?")
	dataDirFlag   = regexp.MustCompile(` --data-dir (?:'[^']*'|\\.|[^\s'\\])+`)
	// nodeCommand matches the commands that take --node.
	nodeCommand = regexp.MustCompile(
		`^(sudo )?gatesync (status|held|conflicts|approve|restore|retry|hold|drain|doctor|verify|actions|move --back)( |$)`)
	// clusterCommand matches the commands that do the same on every node.
	clusterCommand = regexp.MustCompile(
		`^(sudo )?gatesync (members|log|show|cat|diff|why|revert|rollback|rollout|rules|remove|promote|demote|transfer|rotate-ca|token)( |$)`)
)

// Elsewhere turns advice that was written for another node into what is typed on this one.
type Elsewhere struct {
	Node    string // name of the other node
	DataDir string // of this node; empty if commands need no --data-dir
}

// Command returns a command of the other node as it is typed here. ok is false if it needs that machine.
func (e Elsewhere) Command(command string) (here string, ok bool) {
	here = dataDirFlag.ReplaceAllString(command, "")
	switch {
	case nodeCommand.MatchString(here):
		if !strings.Contains(here, " --node ") {
			here += " --node " + text.Quote(e.Node)
		}
	case !clusterCommand.MatchString(here):
		return command, false
	}
	if e.DataDir != "" && e.DataDir != DefaultDataDir {
		here += " --data-dir " + text.Quote(e.DataDir)
	}
	return here, true
}

// Text rewrites the commands that a message has in backquotes. A command that needs the other machine
// is followed by its name, unless the sentence names a place.
func (e Elsewhere) Text(message string) string {
	var b strings.Builder
	end := 0
	for _, m := range quotedCommand.FindAllStringSubmatchIndex(message, -1) {
		before, after := message[end:m[0]], message[m[1]:]
		here, ok := e.Command(message[m[2]:m[3]])
		switch {
		case strings.HasSuffix(before, ", run ") && strings.Contains(before, "On "), strings.HasPrefix(after, " on "):
			b.WriteString(message[end:m[1]])
		case ok:
			b.WriteString(before + "`" + here + "`")
		default:
			b.WriteString(before + "`" + here + "` on " + text.Name(e.Node))
		}
		end = m[1]
	}
	return b.String() + message[end:]
}

// Finding rewrites a finding of the other node's own diagnosis.
func (e Elsewhere) Finding(f Finding) Finding {
	f.Detail, f.Advice = e.Text(f.Detail), e.Text(f.Advice)
	if f.Command != "" && f.On == "" {
		var ok bool
		if f.Command, ok = e.Command(f.Command); !ok {
			f.On = e.Node
		}
	}
	return f
}

// fromHere changes a finding whose command is for another member, so that it is typed on this node.
// It changes nothing if this node cannot give commands to the member.
func (d *diagnoser) fromHere(f Finding) Finding {
	if !takesCommands(d.status, f.On) {
		return f
	}
	f.Detail = Elsewhere{Node: f.On, DataDir: d.status.Data.Path}.Text(f.Detail)
	if here, ok := (Elsewhere{Node: f.On}).Command(f.Command); ok { // add appends the data directory
		f.Command, f.On = here, ""
	}
	return f
}

// MemberText rewrites the commands in a member's message, so that they are typed on the node with the status s.
// It changes nothing if that is the member itself, or if it cannot give commands to the member.
func MemberText(s status.Status, member, message string) string {
	if member == s.Node.Name || !takesCommands(s, member) {
		return message
	}
	return Elsewhere{Node: member, DataDir: s.Data.Path}.Text(message)
}

// takesCommands reports whether --node reaches the member with this name.
func takesCommands(s status.Status, member string) bool {
	return slices.ContainsFunc(s.Members, func(m status.MemberStatus) bool {
		older := m.Format > 0 && m.Format < remoteFormat
		return m.Name == member && m.Alive && m.OneWay == "" && !older
	})
}
