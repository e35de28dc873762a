package page

import (
	"cmp"
	"net"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/internal/web/browse"
	"github.com/gatesync/gatesync/node/status"
)

// This file has what the page says about nodes that do not answer.

// maxNamedNodes bounds the silent members in a verdict, and the links to other pages.
const maxNamedNodes = 5

// AlsoDown returns the findings about silent members that the headline leaves out.
func (f facts) AlsoDown() []status.Finding {
	down := lists.Filter(f.Findings(), func(finding status.Finding) bool {
		return finding.Code == diagnosis.MemberDown && finding.Headline() != f.Verdict.Title
	})
	for i, finding := range down {
		if finding.Command == f.Verdict.Command && finding.On == f.Verdict.On { // the verdict has just printed it
			down[i].Command = ""
		}
	}
	return down[:min(len(down), maxNamedNodes)]
}

// silence is what a document shows when its own node has stopped answering. So each document brings it along.
type silence struct {
	Node               string
	Start, Run, Doctor string // commands on that node
	Others             []otherPage
}

// otherPage is the way to the page of another member.
type otherPage struct {
	Node   string
	URL    string // empty if only its own machine reaches the page
	Tunnel string // the command that forwards its port then
}

func silenceOf(s status.Status, members []browse.Member) silence {
	here := func(command string) string {
		return diagnosis.Localize(status.Finding{Command: command}, s.Data.Path).Command
	}
	out := silence{Node: s.Node.Name, Start: diagnosis.StartDaemon, Run: here("gatesync run"), Doctor: here(diagnosis.RunDoctor)}

	out.Others = lists.Collect(members, pageOf)
	slices.SortFunc(out.Others, func(a, b otherPage) int { return cmp.Compare(a.Node, b.Node) })
	out.Others = out.Others[:min(len(out.Others), maxNamedNodes)]
	return out
}

// pageOf returns the way to the page of a member, and reports whether it is another live one that has a page.
func pageOf(m browse.Member) (otherPage, bool) {
	machine, _, addressErr := net.SplitHostPort(m.Address)
	host, port, pageErr := net.SplitHostPort(m.HTTP)
	if m.Self || !m.Alive || addressErr != nil || pageErr != nil {
		return otherPage{}, false
	}

	if loopback(m.HTTP) && !loopback(m.Address) {
		return otherPage{Node: m.Name, Tunnel: "ssh -L " + text.Quote(port+":"+m.HTTP) + " -- " + text.Quote(machine)}, true
	}
	if net.ParseIP(host).IsUnspecified() {
		host = machine
	}
	return otherPage{Node: m.Name, URL: "http://" + net.JoinHostPort(host, port) + "/"}, true
}
