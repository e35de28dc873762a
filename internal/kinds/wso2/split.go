package wso2

import (
	"path/filepath"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
)

// foldersOfSaves returns for each tenant the folders to which the Publisher writes the parts of an API.
func foldersOfSaves(home string) (all [][]string) {
	tenants := append([]string{filepath.Join(home, carbon.ServerDir)}, system.Glob(filepath.Join(home, carbon.TenantsDir, "*"))...)
	for _, tenant := range tenants {
		folders := lists.Map([]string{"api", "endpoints", "sequences", "local-entries"}, func(name string) string {
			return filepath.Join(tenant, "synapse-configs/default", name)
		})
		all = append(all, lists.Filter(folders, system.Exists))
	}
	return all
}

// aboutSplitSaves names a link that leads a part of each save out of a tree.
func aboutSplitSaves(home string, t config.Tree) []kind.Advice {
	if err := kind.CheckInseparable(foldersOfSaves(home), []config.Tree{t}); err != nil {
		return []kind.Advice{{What: err.Error(), Remedy: kind.InseparableRemedy, Harms: true}}
	}
	return nil
}
