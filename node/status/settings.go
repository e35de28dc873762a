package status

import "github.com/gatesync/gatesync/config"

// Settings are the settings of a running node.
type Settings struct {
	InForce []config.Setting `json:"in_force"`
	// Waiting has the keys whose value in the settings file is not in force yet. Those in
	// Restart need a new start of the daemon for it, and the others a reload.
	Waiting []string `json:"waiting"`
	Restart []string `json:"restart"`
	// Applied has the keys that this reload has changed.
	Applied []string `json:"applied,omitempty"`
	// Changed says whether an edit has changed a setting. It is nil without an edit.
	Changed *bool `json:"changed,omitempty"`
	// Refused says why a reload would change nothing now.
	Refused string `json:"refused,omitempty"`
	// ClusterTrees has all trees of the cluster, also those that this node does not have.
	ClusterTrees []ClusterTree `json:"cluster_trees,omitempty"`
}

// ClusterTree is a tree of the cluster, with the rules that a node copies into its settings when it adds the tree.
type ClusterTree struct {
	Name   string   `json:"name"`
	Preset string   `json:"preset,omitempty"`
	Ignore []string `json:"ignore,omitempty"`
	// Gateway is the kind of gateway for which a node that adds the tree gets hooks.
	Gateway string `json:"gateway,omitempty"`
}
