package standby

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/kinds/kindtest"
)

// settledOwner has only settings.
type settledOwner struct {
	Owner
	tree config.Tree
}

func (o settledOwner) Settings() config.Tree { return o.tree }

func TestOnlyTheCompiledPagesAreRemoved(t *testing.T) {
	const page, library = "lib/tomcat/work/Catalina/localhost/store/index_jsp.class", "lib/tomcat/other.jar"
	home := kindtest.Install(t, map[string]string{page: "compiled", library: "shipped"})
	guard := func(tree config.Tree) *Guard { return New(settledOwner{tree: tree}, slog.New(slog.DiscardHandler)) }
	own := gateway{trees: []*Guard{
		guard(config.Tree{Path: t.TempDir()}),
		guard(config.Tree{Preset: "wso2", Path: "/mnt/gw/server", Link: filepath.Join(home, "repository/deployment/server")}),
	}}

	for range 2 { // the second switch finds none
		if err := own.removeCompiledPages(); err != nil {
			t.Fatal(err)
		}
	}
	for file, stays := range map[string]bool{page: false, library: true} {
		if _, err := os.Stat(filepath.Join(home, file)); (err == nil) != stays {
			t.Errorf("%s: %v", file, err)
		}
	}
}
