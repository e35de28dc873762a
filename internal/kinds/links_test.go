package kinds

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/kindtest"
)

func TestLinkedFolders(t *testing.T) {
	home := kindtest.Install(t, map[string]string{"tree/d/f": "", "away/f": "", "other/f": ""})
	for link, to := range map[string]string{"d/out": "away", "ignored": "away", "file": "away/f", "in": "tree/d", "next": "other"} {
		if err := os.Symlink(filepath.Join(home, to), filepath.Join(home, "tree", link)); err != nil {
			t.Fatal(err)
		}
	}
	trees := []config.Tree{{Path: home + "/tree", Ignore: []string{"ignored"}}, {Path: home + "/other"}}
	if got := LinkedFolders(trees[0], trees); len(got) != 1 || !strings.Contains(got[0], "d/out") {
		t.Errorf("%q", got)
	}
}

func TestATreeBehindALinkIsTheGateways(t *testing.T) {
	const server = "mi/repository/deployment/server"
	home := kindtest.Install(t, map[string]string{
		"mi/bin/version.txt": "WSO2 Micro Integrator v4.2.0", server + "/f": "", "volume/cars/f": "", "other/f": "",
	})
	link := filepath.Join(home, server, "carbonapps")
	if err := os.Symlink(filepath.Join(home, "volume/cars"), link); err != nil {
		t.Fatal(err)
	}

	main := config.Tree{Name: "server", Path: filepath.Join(home, server), Preset: "wso2", Hooks: config.Hooks{Check: "true"}}
	volume := config.Tree{Name: "volume", Path: home + "/volume"}
	other := config.Tree{Name: "other", Path: home + "/other", Preset: "wso2"}
	all := []config.Tree{main, volume, other}

	if _, got := LinksInto(volume, all); !slices.Equal(got, []kind.Link{{Path: link, Folder: "cars"}}) {
		t.Errorf("the links are %v", got)
	}
	linked, _ := WithLinkedGateway(volume, all)
	if got, want := ShortRollout(linked, all), ShortRollout(main, all); got != want || got == "" {
		t.Errorf("its short rollout is %q, and that of the gateway's tree %q", got, want)
	}
	if got := ShortRollout(other, all); got != "" {
		t.Errorf("a tree to which no link leads has the short rollout %q", got)
	}
}
