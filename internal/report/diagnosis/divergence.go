package diagnosis

import "github.com/gatesync/gatesync/node/status"

// divergence reports a node whose state is not the cluster's. member is "" for this node.
func (d *diagnoser) divergence(member string, v *status.Divergence) {
	if v == nil {
		return
	}
	f := Finding{
		Code: Diverged, Severity: Problem, Title: "this node has diverged from the cluster", Command: showConflict,
		Detail: "Reason: " + v.Why + ".\nIt is not ready until it has rebuilt its state from the cluster, which it does by itself.",
		Advice: "It commits the files again that only it had, or keeps them as saved copies. " +
			"If no machine was restored from a snapshot, check its disk and memory.",
	}
	if v.Rebuilding {
		f.Detail += " The rebuild has begun."
	}
	if member != "" {
		f.Code, f.Member, f.On, f.Title = MemberDiverged, member, member, member+" has diverged from the cluster"
	}
	d.add(d.fromHere(f))
}

// lostLog reports what has not come back of a log that this node has given up.
func (d *diagnoser) lostLog(s status.Status) {
	if s.LostLogTrouble != "" {
		d.add(Finding{
			Code: RestoreUnfinished, Severity: Problem, Title: "the cluster still lacks something that it had before a restore",
			Detail: "This node keeps trying to bring it back. The last attempt failed: " + s.LostLogTrouble,
		})
	}
	if s.LostFiles != "" {
		d.add(Finding{
			Code: LostFiles, Severity: Warning, Title: "changes that the cluster has lost in a restore have not returned",
			Detail: "This node lacks their tree, so it has written their files and a list of them into " + s.LostFiles + ".",
			Advice: "Copy the files that you need into the tree of a gateway, and then delete that directory.",
		})
	}
}
