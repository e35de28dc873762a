package product

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/internal/base/realpath"
	"github.com/gatesync/gatesync/internal/host/mounttable"
	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
)

// The link of the main tree leads nowhere, so only a look through it finds something missing.
func TestTenantsDoNotLookIntoTheMountOfTheMainTree(t *testing.T) {
	home, mount := t.TempDir(), realpath.Of(t.TempDir())
	server := filepath.Join(home, carbon.ServerDir)
	if err := errors.Join(os.MkdirAll(filepath.Dir(server), 0o755), os.Symlink(mount+"/server", server)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { resolve = mounttable.Resolve })
	tenants := Of("wso2", home+"/repository/tenants")

	for fileSystem, want := range map[string]bool{"a file server": true, "a local disk": false} {
		resolve = func(path string) (string, bool) {
			return realpath.Until(path, func(next string) bool { return want && next == mount })
		}
		isWhole := tenants.State(Installation{HasArtifacts: true}, tenants.Installation()) == Whole
		if layout, synapse := tenants.HasLayout(), tenants.Record().HasArtifacts; layout != want || synapse != want || isWhole != want {
			t.Errorf("on %s: layout %v, synapse %v, whole %v", fileSystem, layout, synapse, isWhole)
		}
	}
}
