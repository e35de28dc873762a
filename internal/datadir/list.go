package datadir

// ListPath is the file with the list of addresses with which `up` last started the node.
func (d Dir) ListPath() string { return d.Path("list.json") }
