package wso2

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
	"github.com/gatesync/gatesync/manifest"
)

// linkAPIs moves the folder of the APIs into a directory outside the product, and returns that directory as a tree.
func (i *installation) linkAPIs(folder manifest.Path) kind.Followed {
	link := filepath.Join(i.home, carbon.ServerDir, filepath.Dir(apiFile))
	dir := filepath.Join(filepath.Dir(i.home), "volume")
	target := filepath.Join(dir, string(folder))
	i.check(os.MkdirAll(filepath.Dir(target), 0o755))
	i.check(os.Rename(link, target))
	i.check(os.Symlink(target, link))

	root, err := vfs.OpenRoot(dir, vfs.Options{Node: "node"})
	i.check(err)
	i.Cleanup(func() { i.check(root.Close()) })

	linked := i.tree
	linked.Dir, linked.Paths = dir, []string{dir}
	linked.Use = func(fn func(vfs.FS) error) error { return fn(root) }
	linked.Links = func() []kind.Link { return []kind.Link{{Path: link, Folder: folder}} }
	return linked
}

func TestTheLogTellsAboutATreeBehindALink(t *testing.T) {
	for _, folder := range []manifest.Path{"", "wso2/apis"} {
		i := newInstallation(t)
		linked := i.linkAPIs(folder)
		i.start()
		f := Gateway{}.Follow(linked)

		first := f.Look(artifact.Facts{Now: time.Now(), Changed: true})
		if first.Runs != 1 || first.Silent != "" {
			t.Errorf("in the folder %q, the start has confirmed %d files (%s)", folder, first.Runs, first.Silent)
		}

		const content = `<api name="b"/>`
		added := folder.Join("b.xml")
		file := filepath.Join(linked.Dir, string(added))
		i.check(os.WriteFile(file, []byte(content), 0o644))
		f.Look(artifact.Facts{Now: time.Now(), Changed: true, Paths: []manifest.Path{added}})

		time.Sleep(fileClockTick) // a line has only milliseconds
		i.log(record("APIDeployer", "API named 'b' has been deployed from file : "+file))
		report := f.Look(artifact.Facts{Now: time.Now().Add(2 * time.Second)})
		if got := report.Of(added, manifest.DigestOf([]byte(content))); got.State != artifact.Runs {
			t.Errorf("in the folder %q: %s", folder, got)
		}
	}
}

func TestASaveBehindALinkIsNoLossOfTheTreeWithTheLink(t *testing.T) {
	i := newInstallation(t)
	i.linkAPIs("")
	i.start()
	f := Gateway{}.Follow(i.tree)
	f.Look(artifact.Facts{Now: time.Now()})

	i.log(record("DependencyTracker", "API : new was added to the Synapse configuration successfully"))
	f.Look(artifact.Facts{Now: time.Now()})
	if report := f.Look(artifact.Facts{Now: time.Now().Add(11 * time.Second)}); len(report.Items) > 0 || report.Silent != "" {
		t.Errorf("it reports %v (%s)", report.Items, report.Silent)
	}
}

// Such a tree would never see the rest of a save, so no correction could end a failure.
func TestATreeWithAPartOfEachAPIJudgesNoSave(t *testing.T) {
	for name, c := range map[string]struct {
		follow    func(*installation) kind.Followed
		hasFailed bool
	}{
		"the whole directory":    {func(i *installation) kind.Followed { return i.tree }, true},
		"the tree behind a link": {func(i *installation) kind.Followed { return i.linkAPIs("") }, false},
		"the tree with the link": {func(i *installation) kind.Followed { i.linkAPIs(""); return i.tree }, false},
	} {
		i := newInstallation(t)
		tree := c.follow(i)
		i.start()
		f := Gateway{}.Follow(tree)
		f.Look(artifact.Facts{Now: time.Now()})

		i.log(record("DependencyTracker", "API : admin--b:v1 was added to the Synapse configuration successfully"))
		unbuilt := record("SynapseXMLConfigurationFactory", "Sequence configuration: admin--b:v1--In cannot be built")
		i.log(strings.Replace(unbuilt, "org.wso2.", "org.apache.synapse.config.xml.", 1))
		report := f.Look(artifact.Facts{Now: time.Now()})

		isFailed := func(it artifact.Item) bool { return it.State == artifact.Failed }
		if got := slices.ContainsFunc(report.Items, isFailed); got != c.hasFailed {
			t.Errorf("%s reports %v", name, report.Items)
		}
	}
}
