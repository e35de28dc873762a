package setup

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
)

func TestLinksThatSplitASaveAreRefused(t *testing.T) {
	const super, tenant = carbon.ServerDir + "/synapse-configs", carbon.TenantsDir + "/1/synapse-configs"
	for link, isRefused := range map[string]bool{
		super + "/default/api": true, super + "/default/endpoints": true, tenant + "/default/api": true,
		super: false, super + "/default": false, super + "/default/tasks": false, carbon.ServerDir + "/carbonapps": false,
	} {
		home := unpack(t, apiManager2)
		for _, dir := range []string{link, super + "/default/api", super + "/default/endpoints", tenant + "/default/sequences"} {
			if err := os.MkdirAll(filepath.Join(home, dir), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		moved := filepath.Join(t.TempDir(), "volume")
		if err := errors.Join(os.Rename(filepath.Join(home, link), moved), os.Symlink(moved, filepath.Join(home, link))); err != nil {
			t.Fatal(err)
		}

		p := planFor(t, home)
		for _, typed := range [][]config.Tree{nil, {{Name: "volume", Path: moved}}} {
			if err := RefuseUnfit([]Plan{p}, typed); (err != nil) != isRefused {
				t.Errorf("with a link at %s and %d further trees: %v", link, len(typed), err)
			}
		}

		isAdvised := slices.ContainsFunc(p.Trees, func(tree config.Tree) bool {
			advice := kinds.Advise(t.Context(), system.Machine{}, tree)
			return slices.ContainsFunc(advice, func(a kind.Advice) bool { return strings.Contains(a.What, "a failed save") })
		})
		if isAdvised != isRefused {
			t.Errorf("with a link at %s, an existing node is advised: %v", link, isAdvised)
		}
	}
}
