package status

// Divergence says that the replicated state of a node is not the cluster's. The node is not
// ready, and rebuilds its state from the cluster by itself.
type Divergence struct {
	Why string `json:"why"`
	// Rebuilding is set once the node has abandoned its state and fetches the cluster's.
	Rebuilding bool `json:"rebuilding"`
}
