package datadir

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/gatesync/gatesync/cluster"
)

// FuzzNodeFile checks that an accepted node.json is valid, and the same after it is written again.
func FuzzNodeFile(f *testing.F) {
	good, err := json.Marshal(NodeFile{
		Format: 1, Node: "n-0123456789abcdef", Name: "gw1", Cluster: "c-1", Address: "h:1", Epoch: 3,
		Trees: []TreeFile{{Name: "server", ID: "t-1", Generation: 2, Made: true}},
	})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good)
	for _, s := range []string{"", "{", "null", `{"format":99}`, `{"format":-1}`, `{"trees":[{"name":"../../x"}]}`, `{"node":"../x","trees":[null]}`} {
		f.Add([]byte(s))
	}
	dir := Dir(f.TempDir())
	f.Fuzz(func(t *testing.T, b []byte) {
		if err := writeDigested(dir.NodePath(), b); err != nil {
			t.Fatal(err)
		}
		n, err := dir.ReadNode()
		if err != nil {
			return
		}
		if !cluster.IsNodeID(string(n.Node)) || n.Cluster == "" {
			t.Errorf("%q is taken for node %q of cluster %q", b, n.Node, n.Cluster)
		}
		for _, tree := range n.Trees {
			if filepath.Dir(dir.Records(tree.Name)) != dir.Path("trees") {
				t.Errorf("the records of tree %q are %s", tree.Name, dir.Records(tree.Name))
			}
		}
		text, err := json.Marshal(n)
		if err != nil {
			t.Fatal(err)
		}
		var again NodeFile
		if err := json.Unmarshal(text, &again); err != nil || !reflect.DeepEqual(again, n) {
			t.Errorf("%+v comes back as %+v, %v", n, again, err)
		}
	})
}

// writeDigested writes a small file. JSON gets its digest.
func writeDigested(file string, b []byte) error {
	if json.Valid(b) {
		return WriteJSON(file, json.RawMessage(b))
	}
	return os.WriteFile(file, b, 0o600)
}
