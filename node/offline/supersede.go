package offline

import "github.com/gatesync/gatesync/cluster"

// Supersede is Do for a cluster whose only voter answers, but has lost committed entries.
func (r *Recovery) Supersede(voter cluster.NodeID) error {
	for i, m := range r.Facts.Members {
		if m.ID == string(voter) {
			r.Facts.Members[i].Alive = false
		}
	}
	r.asked = r.Now()
	_, err := r.Do()
	return err
}
