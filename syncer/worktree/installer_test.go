package worktree

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/product"
)

func TestOnlyAnInstallersChangesWaitForIt(t *testing.T) {
	const steps, step = 20, 90 * time.Millisecond
	create := func(path string) error { return os.Mkdir(path+".new", 0o755) }
	idle := func(string) error { return nil }
	old, young := manifest.Entry{Kind: manifest.File}, manifest.Entry{Kind: manifest.File, MTime: time.Now().UnixNano()}
	for name, c := range map[string]struct {
		entry     manifest.Entry
		installer func(path string) error
		waits     bool
	}{
		"rm -rf":                    {manifest.Entry{}, os.Remove, true},
		"unzip":                     {old, create, true},
		"a deletion":                {manifest.Entry{}, create, false},
		"a copy with its time":      {old, idle, false},
		"an edit in a busy product": {young, create, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			root := filepath.Join(t.TempDir(), "webapps")
			each := func(do func(string) error) {
				for i := range steps {
					time.Sleep(step)
					if err := do(filepath.Join(root, strconv.Itoa(i))); err != nil {
						t.Error(err)
					}
				}
			}
			each(func(path string) error { return os.MkdirAll(path, 0o755) })
			k := &rootKeeper{install: installWatch{Reinstalls: Reinstalls{Path: root}, dir: product.Of("tomcat", root), now: time.Now}}
			k.place.Product = k.install.dir.Installation()
			begun, waited := time.Now(), make(chan time.Duration)
			go func() {
				k.AwaitInstaller(t.Context(), []manifest.Change{{New: c.entry}})
				waited <- time.Since(begun)
			}()
			each(c.installer)
			if d := <-waited; c.waits && d < steps*step || !c.waits && d > lookInterval {
				t.Errorf("%s has waited %s", name, d)
			}
		})
	}
}

func TestProductIsReplacedAfterItsRootWasLost(t *testing.T) {
	home := t.TempDir()
	k := &rootKeeper{install: installWatch{dir: product.Of("tomcat", home+"/webapps")}, lost: "it is missing", cause: os.ErrNotExist}
	k.place.Product = k.install.dir.Installation()
	before, _ := k.Installing()
	if err := os.Remove(home); err != nil {
		t.Fatal(err)
	}
	if after, _ := k.Installing(); before || !after {
		t.Errorf("replaced: %v with the product, and %v without it", before, after)
	}
}

func TestProductThatWasCompletedSinceTheLastLookIsBackSoon(t *testing.T) {
	home := t.TempDir()
	k := &rootKeeper{install: installWatch{dir: product.Of("tomcat", home+"/webapps")}, lost: "it is incomplete"}
	k.place.Product, k.cause = product.Installation{Parent: "earlier"}, &installError{state: product.Partial, inPlace: true}
	for _, dir := range []string{"webapps", "conf"} {
		if err := os.Mkdir(filepath.Join(home, dir), 0o755); err != nil {
			t.Fatal(err)
		}
		if _, soon := k.Installing(); soon != (dir == "conf") {
			t.Errorf("after %s was made, the root is back soon: %v", dir, soon)
		}
	}
}
