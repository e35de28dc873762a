package notify

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/diagnosis"
	"github.com/gatesync/gatesync/internal/text"
)

// The states of an event.
const (
	Firing   = "firing"
	Resolved = "resolved"
)

// Event is the beginning or the end of a finding. Both have the same ID.
type Event struct {
	ID    string `json:"id"`
	State string `json:"state"`
	Subject
	Began time.Time `json:"began"`
	Ended time.Time `json:"ended,omitzero"`

	key  string
	step uint64
}

// Headline says in one line what the finding is, and where.
func (e Event) Headline() string {
	if e.Node == "" || e.Member != "" { // the title names the member
		return e.Finding.Headline()
	}
	return e.Node + ": " + e.Finding.Headline()
}

func (e Event) describe() string {
	if e.State == Resolved {
		return fmt.Sprintf("RESOLVED after %s: %s", text.Span(e.Ended.Sub(e.Began)), e.Headline())
	}
	f := e.Finding
	if e.Node != "" && f.Member == "" && (f.On == "" || f.On == e.Node) { // the reader may log in to any node
		f.On = ""
		f = diagnosis.Elsewhere{Node: e.Node}.Finding(f)
	}
	return strings.TrimSpace(strings.ToUpper(string(e.Severity)) + ": " + e.Headline() + "\n" + diagnosis.Explanation(f))
}

// Message is what a receiver gets, as JSON. Slack reads only Text.
type Message struct {
	Text     string  `json:"text"`
	Cluster  string  `json:"cluster"`
	Sender   string  `json:"sender"`
	Test     bool    `json:"test,omitempty"`
	Findings []Event `json:"findings"`
}

// maxText is the size in bytes after which the text describes no further event. Chat servers refuse or cut long texts.
const maxText = 3000

func newMessage(v View, events []Event) Message {
	all := "gatesync cluster " + v.Cluster
	for i, e := range events {
		next := "\n" + text.Lines(e.describe())
		if i > 0 && len(all)+len(next) > maxText {
			all += fmt.Sprintf("\nand %d more; `gatesync notify` lists the findings that last", len(events)-i)
			break
		}
		all += next
	}
	return Message{Text: all, Cluster: v.Cluster, Sender: v.Name, Findings: events}
}

func testMessage(v View) Message {
	return Message{
		Text:    "gatesync cluster " + v.Cluster + "\nThis is a test message from " + v.Name + ". No action is needed.",
		Cluster: v.Cluster, Sender: v.Name, Test: true, Findings: []Event{},
	}
}

var groupMention = regexp.MustCompile(`(?i)@(all|channel|everyone|here)\b`)

// forChat escapes a text, so that a file name cannot become a link or alert a whole channel.
func forChat(s string) string {
	s = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(s)
	return groupMention.ReplaceAllString(s, "@\u200b$1")
}
