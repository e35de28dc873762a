package status

// Outsider is a node of another cluster that has this cluster's id.
type Outsider struct {
	ID          string `json:"id"`
	Address     string `json:"address"` // without a port if that node has called
	Incarnation uint64 `json:"incarnation"`
	Newer       bool   `json:"newer"` // its incarnation is newer than this node's
}
