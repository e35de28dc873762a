package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/members/certificates"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
)

const (
	// certWarningPeriod is the remaining validity at which another member's certificate should have been renewed.
	certWarningPeriod = 14 * 24 * time.Hour
	// slowHandshake is the duration of a handshake at which the network or the machine
	// has a problem.
	slowHandshake = 2 * time.Second
)

func checkIdentity(s *checkBuilder, f Facts) {
	c := f.Cluster
	if c.Err != "" {
		return // checkMembers reports it
	}
	cert := diagnosis.Certificate{
		Begins: c.CertBegins, Ends: c.CertEnds, CAEnds: c.CAEnds, OwnPKI: c.OwnPKI, Running: c.Running,
		Overdue: c.CertEnds.Sub(f.Now) < certificates.WarnBefore(c.CertEnds.Sub(c.CertBegins)),
	}
	for _, x := range cert.Findings(f.Now) {
		s.found(c.Name, x)
	}
}

func checkMembers(s *checkBuilder, f Facts) {
	c := f.Cluster
	if c.Err != "" && f.Data.DaemonHung {
		s.note("", "nothing is known about the members while the daemon does not answer")
		return
	}
	if c.Err != "" {
		remedy := "follow the findings about the data directory"
		if len(f.Data.Damaged) == 0 {
			remedy = "start the daemon (" + f.Data.Start + "), then run this again"
		}
		s.problem("", remedy, "nothing is known about the members: %s", c.Err)
		return
	}
	if c.removed() {
		s.found(c.Name, diagnosis.RemovedNode())
		return
	}
	if !c.Running {
		checkStopped(s, f)
	}
	checkReach(s, c)
	for _, m := range c.Members {
		if m.Proxy != "" {
			s.note(m.Name, "it is reached through the proxy %s (HTTPS_PROXY in the environment of this command; "+
				"the daemon has its own environment); NO_PROXY exempts hosts", m.Proxy)
		}
		if m.Err != "" {
			unreachable(s, c, m)
			continue
		}
		if m.Took > slowHandshake {
			s.warn(m.Name, "check the network between the two machines (loss, DNS, a firewall that drops packets) and the load there",
				"it took %s until both nodes had accepted each other", short(m.Took))
		}
		if x, off := c.clocks().Judge(m.clock()); off && m.HasClock {
			s.found(m.Name, x)
		}
		if left := m.CertEnds.Sub(f.Now); !m.CertEnds.IsZero() && left < certWarningPeriod && c.OwnPKI {
			s.warn(m.Name, "install a new certificate on that node", "its certificate expires on %s", day(m.CertEnds))
		}
	}
}

// checkStopped says why the daemon does not run, as far as its ports tell.
func checkStopped(s *checkBuilder, f Facts) {
	for _, p := range f.Ports {
		switch {
		case p.InUse:
			s.problem(p.Key, fmt.Sprintf("stop that program (`ss -ltnp` shows it), or set another port under `%s` in gatesync.yaml", p.Key),
				"another program listens on %s, so the daemon cannot start", p.Address)
		case p.Absent:
			s.problem(p.Key, fmt.Sprintf("set the machine's present address under `%s` in gatesync.yaml", p.Key),
				"this machine does not have the address %s (any more), so the daemon cannot start", p.Address)
		case p.Err != "":
			s.problem(p.Key, fmt.Sprintf("correct `%s` in gatesync.yaml", p.Key), "the daemon cannot listen on %s: %s", p.Address, p.Err)
		}
	}
	if f.Cluster.ResyncOnly {
		s.note(f.Cluster.Name, "this node's daemon does not run, so changes wait for the next `gatesync resync`")
		return
	}
	s.warn(f.Cluster.Name, f.Data.Start, "this node's daemon does not run, so changes here are not replicated")
}

// unreachable reports a member to which no connection can be made. When the daemon
// hears from it all the same, only one direction is blocked.
func unreachable(s *checkBuilder, c Cluster, m Member) {
	if m.ResyncOnly && m.Successor == "" || explainRoute(s, c, m) {
		return
	}
	if m.Heard {
		s.found(m.Name, diagnosis.OneWay(m.Name, m.Address, m.Err))
		return
	}
	down := diagnosis.Down{Name: m.Name, Address: m.Address, Why: m.Err, Successor: m.Successor, Quorum: c.Quorum, Isolated: c.isolated()}
	down.TimedOut = m.TimedOut && !m.Observer // its firewall may drop connections
	down.ClockAhead = m.Clock
	down.Briefly = m.BrieflySilent
	f := down.Finding()
	if m.Observer && f.Command == diagnosis.StartDaemon {
		f.Detail = "This observer has not connected lately."
		f.Advice = "If its daemon runs, allow its outgoing connections to the other members."
	}
	s.found(m.Name, f)
}

// isolated reports whether this node reaches none of several other members.
func (c Cluster) isolated() bool {
	return len(c.Members) > 1 && !slices.ContainsFunc(c.Members, func(m Member) bool { return m.reached() || m.Observer && m.Heard })
}

// removed reports whether a member says that this node is not one, and no other
// member accepts it.
func (c Cluster) removed() (is bool) {
	for _, m := range c.Members {
		if m.Err == "" {
			return false
		}
		is = is || m.Disowns
	}
	return is
}

func checkQuorum(s *checkBuilder, f Facts) {
	c := f.Cluster
	if c.Err != "" || c.removed() {
		return
	}
	v := c.voters()
	switch {
	case c.Running && !c.Quorum:
		s.found("", v.WithoutLeader())
	case len(c.Members) == 0 && !c.Voter && !c.Running:
		s.note("", "this node has joined and never run, so it does not know the other members yet")
	case len(c.Members) == 0:
		s.found("", diagnosis.Alone())
	case !v.Majority() && slices.ContainsFunc(f.Ports, func(p Port) bool { return p.Absent }):
		s.note("", "too few voters answer at the addresses that this node knows. "+
			"If all machines have new addresses, set `listen` on each, and name one of them under `seeds` on the others")
	default:
		failures := c.singleFailures(v.Total)
		if x, found := v.Redundancy(); found {
			if x.Code == diagnosis.NoSpareVoter && len(failures) == 1 { // both say the same, so one finding is enough
				x.Advice, failures = x.Advice+"\nUntil then "+failures[0].Title+".", nil
			}
			s.found("", x)
		}
		for _, x := range failures {
			s.found("", x)
		}
	}
}

// singleFailures names the nodes or zones without which there would be no quorum.
func (c Cluster) singleFailures(voters int) []diagnosis.Finding {
	var alive []diagnosis.Voter
	if c.Voter && c.Running {
		alive = append(alive, diagnosis.Voter{Name: c.Name, Zone: c.Zone})
	}
	zones := []string{c.Zone}
	for _, m := range c.Members {
		zones = append(zones, m.Zone)
		if m.Voter && (m.Err == "" || m.Heard) {
			alive = append(alive, diagnosis.Voter{Name: m.Name, Zone: m.Zone})
		}
	}
	return diagnosis.SingleFailures(voters, alive, zones)
}

// voters counts the voters as the doctor's own connections found them.
func (c Cluster) voters() diagnosis.Voters {
	v := diagnosis.Voters{Stopped: c.Voter && !c.Running, Blocked: true, Isolated: c.isolated(), Leader: c.LeaderOf, Address: c.Address}
	if c.Voter {
		v.Total++
	}
	for _, m := range c.Members {
		if m.Voter {
			v.Total++
		}
		if m.Voter && !m.reached() && !c.isOutOfReach(m) {
			v.AddDown(m.Name, m.TimedOut, m.Clock)
			v.Blocked = v.Blocked && m.Heard
		}
	}
	return v
}

func day(t time.Time) string { return t.Local().Format("2006-01-02 15:04") }

// short rounds a duration for display.
func short(d time.Duration) string {
	switch {
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < 10*time.Second:
		return d.Round(100 * time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}
