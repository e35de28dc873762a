package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/members/peers"
	"github.com/gatesync/gatesync/node/status"
)

// members judges the other members, and what each member lacks.
func (d *diagnoser) members() {
	s := d.status
	// A daemon that was not restarted after an upgrade may not report whom the members follow.
	leadersKnown := slices.ContainsFunc(s.Members, func(m status.MemberStatus) bool { return m.Leader != "" })
	var clocks Clocks
	for _, m := range s.Members {
		if m.ResyncOnly && m.AnsweredBy == "" {
			continue
		}
		if !m.Alive {
			f := d.down(m).Finding()
			if len(s.Members) == 2 && !m.Witness && s.Node.Role != "witness" {
				f.Detail = lines(f.Detail, "If only the link is cut, both gateways serve, and their files may differ until it is back.")
			}
			d.add(f)
			continue
		}
		d.missingContent(m)
		if m.ID == s.Node.ID {
			continue
		}
		d.slowLink(m)
		d.reportsOf(m)
		d.sharedBy(m)
		if m.OneWay != "" {
			d.add(OneWay(m.Name, m.Address, m.OneWay))
		}
		if m.Votes && s.Quorum && m.Leader == "" && leadersKnown {
			d.add(Finding{
				Code: MemberNoLeader, Severity: Warning, Member: m.Name, Title: m.Name + " hears no leader",
				Detail: "If this lasts longer than a few seconds, connections to it are probably blocked.", Command: RunDoctor,
				Advice: fmt.Sprintf("Open port %s of %s (%s) for the other members.", port(m.Address), m.Name, m.Address),
			})
		}
		if m.ClockAhead != nil {
			clocks = append(clocks, Clock{Member: m.Name, Ahead: clockAhead(m), Error: peers.HelloTimeout})
		}
	}
	wrongHere := clocks.WrongHere()
	for _, c := range clocks {
		if f, off := clocks.Judge(c); off {
			d.add(f)
			if wrongHere { // every member would get the same finding
				break
			}
		}
	}
}

// reportsOf repeats what another member says about itself.
func (d *diagnoser) reportsOf(m status.MemberStatus) {
	add := func(code Code, severity Severity, command, title string, details ...string) {
		d.add(d.fromHere(Finding{
			Code: code, Severity: severity, Member: m.Name, Title: m.Name + " " + title, Detail: strings.Join(details, "\n"),
			Command: command, On: m.Name,
		}))
	}
	d.divergence(m.Name, m.Diverged)
	if len(m.Stuck) > 0 {
		add(MemberStuck, Problem, showStatus, "is stuck", m.Stuck...)
	}
	if m.Unready != "" && !HasTurn(d.status, m.Name) {
		add(MemberNotReady, Warning, showStatus, "is not ready, so its /serving answers 503", UnreadyOf(m))
	}
	if m.ReadyLacking > 0 {
		lacks := "It lacks " + text.Plural(m.ReadyLacking, "path") + " of the cluster."
		add(MemberReadyDespiteHold, Warning, showHeld, staysReady, lacks, untilStandIn)
	}
	if len(m.Trees) > 0 {
		d.treesOf(m)
	}
	for _, f := range unsentEdits(m.Name, m.Unsent) {
		f.Member = m.Name
		d.add(f)
	}
	if m.Held > 0 {
		add(MemberHeld, Warning, showHeld, "has "+text.Plural(m.Held, "path")+" waiting for a decision")
	}
	if m.Conflicts > m.RoutineCopies {
		add(MemberConflicts, Warning, showConflict, "has "+text.Plural(m.Conflicts-m.RoutineCopies, "edit")+" that lost a conflict")
	}
}

func (d *diagnoser) missingContent(m status.MemberStatus) {
	f := Finding{Member: m.Name, Title: fmt.Sprintf("%s lacks %s of the cluster's content", m.Name, text.Plural(m.Missing, "blob"))}
	switch {
	case len(m.Nowhere) > 0:
		f.Code, f.Severity, f.Detail = ContentUnavailable, Problem, "No member that answers has:\n"+indented(strings.Join(m.Nowhere, "\n"))
		f.Advice = "Start the members that are down, or put a file with that content into a tree. Until then the node counts as behind."
	case m.Missing > 0 && len(m.Stuck) == 0:
		f.Code, f.Severity, f.Detail = ContentFetching, Note, "The node is fetching that content from the other members."
	default:
		return
	}
	d.add(f)
}

func (d *diagnoser) down(m status.MemberStatus) Down {
	down := Down{Name: m.Name, Address: m.Address, Why: m.Error, Quorum: d.status.Quorum, Successor: Successor(d.status, m)}
	down.TimedOut = m.TimedOut
	down.OtherCA = m.OtherCA
	down.ClockAhead = clockAhead(m)
	down.Briefly = BrieflySilent(m, d.now)
	down.Seen = "It has not been seen since this daemon started."
	if m.LastSeen != nil {
		down.Seen = "It was last seen " + text.Span(d.now.Sub(*m.LastSeen)) + " ago."
	}
	return down
}

// BrieflySilent reports whether a member has been silent for less than a minute. It may only be frozen or
// restarting, so no finding advises its removal.
func BrieflySilent(m status.MemberStatus, now time.Time) bool {
	since := cmp.Or(m.LastSeen, m.DeadSince)
	return since != nil && now.Sub(*since) < time.Minute
}

// Successor names the member that answers at the address of a silent one, or returns "". The
// machine then has a new data directory, and the silent member will not come back.
func Successor(s status.Status, m status.MemberStatus) string {
	if m.Alive || m.AnsweredBy == "" {
		return ""
	}
	other, _ := lists.Find(s.Members, func(other status.MemberStatus) bool { return other.ID == m.AnsweredBy && other.ID != m.ID })
	return other.Name
}

// Down is a member that does not answer.
type Down struct {
	Name, Address string
	Seen          string // a sentence that says when it last answered; may be empty
	Why           string // the error of the last attempt
	TimedOut      bool   // that attempt got no answer
	OtherCA       bool   // it has answered, with another CA
	Successor     string // the member that answers at its address
	Quorum        bool   // without one, no member can be removed
	Briefly       bool   // see BrieflySilent
	Isolated      bool   // none of several other members answers

	// ClockAhead is known if it has answered, and a certificate was not valid by one of the two clocks.
	ClockAhead time.Duration
}

// Finding says what to do about the member.
func (m Down) Finding() Finding {
	remove := "`gatesync remove " + text.Quote(m.Name) + "`"
	if m.Successor != "" && m.Quorum {
		return Finding{
			Code: MemberReplaced, Severity: Problem, Member: m.Name, Title: m.Name + " was replaced by " + m.Successor,
			Detail:  m.Successor + " answers at its address (" + m.Address + "), and counts as another node.",
			Command: showStatus, On: m.Successor, Advice: "If that is the same machine, remove the old node with " + remove + ".",
		}
	}
	if breaksCertificates(m.ClockAhead) {
		skew := m.ClockAhead.Abs().Round(time.Second)
		return Finding{
			Code: MemberDown, Severity: Problem, Member: m.Name, Detail: m.Why, Command: RunDoctor,
			Title:  fmt.Sprintf("%s cannot connect, because its clock and this one differ by %s", m.Name, skew),
			Advice: setTheClock,
		}
	}

	if m.OtherCA {
		return Finding{
			Code: MemberDown, Severity: Problem, Member: m.Name, Title: m.Name + " runs, but has another CA than this node",
			Detail: "One side has missed `rotate-ca`, or was restored from an older state.", Command: showStatus, On: m.Name,
			Advice: "The side without a quorum joins the other one again, with a new token. It then brings back what only it has.",
		}
	}

	f := Finding{
		Code: MemberDown, Severity: Problem, Member: m.Name, Title: m.Name + " is down", Detail: lines(m.Seen, m.Why),
		Command: StartDaemon, On: m.Name, Advice: "If its daemon runs, open port " + port(m.Address) + " there.",
	}
	hint := withoutService
	if m.TimedOut {
		f.Command, hint = RunDoctor, silentCauses
	}
	switch {
	case m.Isolated:
		f.Advice = "No other member answers, so check the network of this machine, too. " + newAddresses
	case m.Quorum && !m.Briefly:
		f.Advice += " Only if the node is gone for good, run " + remove + "."
	}
	f.Advice = lines(hint, f.Advice)
	return f
}

const silentCauses = "The machine may be off, frozen or cut off."

// OneWay describes a member that reaches this node and cannot be reached from it.
func OneWay(name, address, why string) Finding {
	return Finding{
		Code: MemberOneWay, Severity: Problem, Member: name, Title: name + " reaches this node, but this node does not reach it",
		Detail: "One direction is blocked (" + address + "): " + why,
		Advice: fmt.Sprintf("Open port %s of %s for connections from this machine.", port(address), name),
	}
}

// RoleName returns the name of a role in messages.
func RoleName(role string) string {
	switch role {
	case string(cluster.NonVoter):
		return "non-voter"
	case string(cluster.Follower):
		return "observer"
	}
	return role
}
