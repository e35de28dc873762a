package diagnosis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/node/status"
	"github.com/gatesync/gatesync/transport/minversion"
)

// node judges this node's place in the cluster.
func (d *diagnoser) node() {
	s := d.status
	if s.Node.Role == RoleRemoved {
		f := RemovedNode()
		if s.RejoinRefusal != "" {
			f.Command, f.Advice = "", "It retries to join as a new member. The last attempt failed: "+s.RejoinRefusal
		}
		d.add(f)
	}
	if len(s.OtherClusters) > 0 {
		d.add(twoClusters(s.OtherClusters))
	}
	if len(s.ForeignClusters) > 0 {
		d.add(splitList(s.ForeignClusters))
	}
	d.divergence("", s.Diverged)
	d.lostLog(s)
	if s.DoubtedLife != "" {
		d.add(Finding{
			Code: RecoveryClaimed, Severity: Problem, Title: "another node claims that the cluster was recovered without this node",
			Command: RunDoctor, Advice: s.DoubtedLife,
		})
	}
	if s.Data.Trouble != "" {
		d.add(dataDisk(s.Data))
	}
	for _, task := range s.Stuck {
		d.add(Finding{
			Code: Stuck, Severity: Problem, Title: task, Detail: "Either a disk does not answer, or this is a bug in gatesync.",
			Command: RunDoctor, Advice: "If the disks are fine, restart the daemon (as a service: `systemctl restart gatesync`).",
		})
	}
	if s.MemoryTrouble != "" {
		d.add(Finding{Code: LowMemory, Severity: Problem, Title: "the daemon needs more memory", Detail: s.MemoryTrouble})
	}
	switch {
	case s.Node.Role == RoleRemoved || s.Data.Silent: // that is why it has no leader
	case !s.Quorum:
		f := VotersOf(s).WithoutLeader()
		if !s.CaughtUp {
			f.Detail += "\nThis node has heard no leader since it started, so its figures are old."
		}
		d.add(f)
	case !s.CaughtUp:
		d.add(Finding{Code: ReadingLog, Severity: Note, Title: "this node is still reading the log, so its figures are old"})
	}
}

// RemovedNode describes a node that the cluster has removed.
func RemovedNode() Finding {
	return Finding{
		Code: Removed, Severity: Problem, Title: "this node was removed from the cluster",
		Detail:  "Its gateway keeps serving its files, and gets no new ones. What this node shows about the others is old.",
		Command: "gatesync join -h", Advice: "To come back, stop the daemon. Then " + cluster.JoinAgain + ". " +
			"`gatesync up` in the foreground does that with a new token (--token or GATESYNC_TOKEN).",
	}
}

// twoClusters describes nodes that have this cluster's id and do not belong to it.
func twoClusters(outsiders []status.Outsider) Finding {
	details := []string{"The two clusters do not exchange changes, so their gateways may serve different files."}
	for _, o := range outsiders {
		age := "an older"
		if o.Newer {
			age = "a newer"
		}
		details = append(details, "Node "+o.ID+" at "+o.Address+" belongs to "+age+" incarnation.")
	}
	return Finding{
		Code: TwoClusters, Severity: Problem, Title: "another cluster with the same id is running", Detail: lines(details...),
		Advice: "This happens if old nodes run after `gatesync restore-cluster`. Stop the nodes of the cluster that you do not keep. " +
			"On each, " + cluster.JoinAgain + ".",
	}
}

func dataDisk(data status.DataStatus) Finding {
	f := Finding{
		Code: DataDisk, Severity: Problem, Title: "the data directory " + text.Name(data.Path) + " cannot be written",
		Detail: data.Trouble, Command: RunDoctor,
	}
	if data.Silent {
		f.Detail += "\nThe gateway here keeps serving its files, and local edits wait. " +
			"The other nodes continue if they are a majority. What this node shows about them is old."
	}
	return f
}

// readiness reports that load balancers send no traffic to this node's gateway. It is a warning,
// because a cause that needs a person has a finding of its own.
func (d *diagnoser) readiness() {
	isUnready := !d.status.Ready && len(d.status.Unready) > 0 // older daemons report neither
	if why := d.status.Unready; isUnready && !HasTurn(d.status, d.status.Node.Name) {
		d.add(Finding{
			Code: NotReady, Severity: Warning, Title: "this node is not ready, so /serving answers 503",
			Detail: strings.Join(why, "\n"),
		})
	}
	if holds := d.status.ReadyDespite; len(holds) > 0 {
		d.add(Finding{
			Code: ReadyDespiteHold, Severity: Warning, Title: "this node " + staysReady, Command: showHeld,
			Detail: lines(strings.Join(holds, "\n"), untilStandIn),
		})
	}
}

const staysReady = "still gets traffic, although it lacks files whose deletion or change is held"

// untilStandIn is true in the first seconds of a hold too, when the other gateways have yet to show that they lack nothing.
const untilStandIn = "It leaves the load balancer as soon as a gateway that lacks less has stayed ready for a few seconds."

// content judges the blobs on this node's disk.
func (d *diagnoser) content() {
	b := d.status.Blobs
	for _, l := range b.Lost {
		d.add(Finding{
			Code: ContentLost, Severity: Problem,
			Title:  fmt.Sprintf("CONTENT LOST: blob %s (%s) is damaged here, and no reachable member has it", l.Digest, text.Size(l.Size)),
			Detail: "These files have that content:\n" + indented(strings.Join(l.Where, "\n")), Command: RunDoctor,
			Advice: "Start the members that are down, or restore the files from a backup. Then check the disk.",
		})
	}
	if n := max(b.Mended, b.Corrupt); len(b.Lost) == 0 && n > 0 {
		d.add(Finding{
			Code: ContentDamaged, Severity: Warning, Command: RunDoctor, Advice: "Then check the disk for hardware errors.",
			Title: fmt.Sprintf("%s damaged or missing on this disk, %d fetched again", text.Plural(n, "blob"), b.Mended),
		})
	}
	if b.Dropped > 0 {
		f := Finding{
			Code: HistoryDropped, Severity: Note, Detail: "The disk was nearly full, or the quota. Other nodes may still have them.",
			Title: fmt.Sprintf("%s (%s) dropped from the history here", text.Plural(b.Dropped, "old file version"), text.Size(b.DroppedBytes)),
		}
		if data := d.status.Data; data.Free < 2*data.Reserve { // below this, the cleanup drops more
			f.Advice = "Free some space, or lower history.keep."
		}
		d.add(f)
	}
}

// cluster diagnoses the problems that belong to no single node.
func (d *diagnoser) cluster() {
	s := d.status
	joining := slices.ContainsFunc(s.Members, func(m status.MemberStatus) bool {
		return m.Role == string(cluster.NonVoter) && m.Chosen == "" // the leader gives it a vote by itself
	})
	switch {
	case s.Node.Role == RoleRemoved:
	case len(s.Members) == 2 && s.Voters < 2:
		d.add(pairNote(s.Quorum))
	case len(s.Members) == 2, s.Voters == 2 && !joining:
		d.add(twoVoters(s.Quorum))
	}
	for _, c := range s.Carriers {
		d.share(c)
	}
	for _, t := range s.Targets {
		if t.Error != "" && t.State != target.StateCurrent {
			d.add(Finding{
				Code: TargetFailed, Severity: Warning, Title: fmt.Sprintf("target %s (%s) does not have the current files", t.Name, t.State),
				Detail: fmt.Sprintf("The last push from %s failed: %s", cmp.Or(t.Pusher, "the cluster"), t.Error),
			})
		}
	}
	if s.Node.Role != RoleRemoved { // otherwise its view of the others is old
		d.oldFormat(s.Format)
	}
}

// oldFormat names the members for which the next format of the log waits.
func (d *diagnoser) oldFormat(f status.FormatStatus) {
	if len(f.Waits) == 0 {
		return
	}

	finding := Finding{
		Code: OldFormat, Severity: Warning,
		Title:  fmt.Sprintf("the cluster still uses log format %d, and this version knows format %d", f.Active, f.Newest),
		Advice: "Upgrade gatesync on " + strings.Join(f.Waits, ", ") + ". The cluster then changes the format by itself.",
	}
	if f.Active < minversion.Format {
		finding.Severity = Problem
		finding.Detail = "This node commits no changes in that format. Remove a member that will not return."
	}
	d.add(finding)
}

// share says why content does not travel over the share.
func (d *diagnoser) share(c status.CarrierStatus) {
	const meanwhile = "\nContent is sent over the network instead, so nothing waits."
	if c.Name == "share" && !c.Well {
		d.add(Finding{Code: ShareUnusable, Severity: Warning, Title: "the share cannot be used", Detail: c.Why + meanwhile, Command: RunDoctor})
	}
	for _, name := range slices.Sorted(maps.Keys(c.Doubts)) {
		d.add(d.fromHere(Finding{
			Code: MemberShare, Severity: Warning, Member: name, Title: name + " could not read from the share",
			Detail: c.Doubts[name] + meanwhile, Command: RunDoctor, On: name,
		}))
	}
}
