package report

import (
	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/node/status"
)

// maxRefusalText bounds a member's reason for refusing this node, in bytes.
const maxRefusalText = 1024

// otherClusters lists the nodes of other clusters with this cluster's id.
func (r *Report) otherClusters() (nodes []status.Outsider) {
	if r.OtherClusters == nil {
		return nil
	}
	for _, o := range r.OtherClusters.Outsiders() {
		nodes = append(nodes, status.Outsider{
			ID: string(o.Node), Address: o.Address, Incarnation: o.Incarnation.Number(), Newer: o.Incarnation > r.File.CurrentIncarnation(),
		})
	}
	return nodes
}

// rejoinRefusal returns why this node could not join again, or "".
func (r *Report) rejoinRefusal() string {
	if r.RejoinRefusal == nil {
		return ""
	}
	if why := r.RejoinRefusal.Load(); why != nil {
		return cluster.PlainText(*why, maxRefusalText)
	}
	return ""
}

// emptyBesideAnother reports whether this cluster has no files while its list also leads to another cluster.
func (r *Report) emptyBesideAnother() bool {
	if len(r.ListCheck.Foreign()) == 0 {
		return false
	}
	for _, t := range r.Log.Trees() {
		if view, known := r.Log.View(t.Name); known {
			for _, n := range view.Manifest.All {
				if n.Entry.HasContent() {
					return false
				}
			}
		}
	}
	return true
}
