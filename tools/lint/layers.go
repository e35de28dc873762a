package main

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// layers orders the folders, the lowest first. A package may import only those of lower layers, and those of its own entry.
// An entry includes the folders below it, unless these have entries of their own.
var layers = [][]string{
	{
		"internal/base", "internal/host/account", "internal/host/reserve", "internal/kinds/xmlcheck", "internal/testbed/gen",
		"syncer/tempname",
	},
	{"cluster", "manifest", "xmlmeaning"},
	{"internal/base/text", "proto", "syncer/oldfiles", "syncer/repair"},
	{"cmd/gatesync/internal/agent", "config", "internal/kinds/artifact", "raftstore/inline", "raftstore/lease"},
	{"internal/host", "syncer/treelink"},
	{"blob", "checkout", "internal/kinds", "internal/store", "transport"},
	{"syncer/deletions", "syncer/openfile", "syncer/product"},
	{"history"},
	{"internal/rollout", "syncer/outbox"},
	{"raftstore/machine", "syncer/loop", "syncer/lostedit"},
	{"internal/rollout/planner", "node/local", "raftstore", "syncer/worktree"},
	{"backup", "internal/report/why", "internal/rollout/ready", "syncer"},
	{"fallback", "internal/datadir", "internal/rollout/release", "internal/web/browse"},
	{"fallback/target", "internal/rollout/propose"},
	{"internal/members"},
	{"internal/rollout/control", "internal/trees"},
	{"node/status"},
	{"internal/report/diagnosis", "internal/trees/tree"},
	{"internal/command", "internal/report/doctor", "internal/report/public"},
	{"internal/api", "internal/report/overview", "node/offline"},
	{"internal/command/checkup", "internal/members/lineage", "internal/web"},
	{"internal/report"},
	{"node"},
	{"cmd"},
	{"internal/testbed"},
	{"integration"},
}

// pointDown is the remedy for an import in the wrong direction.
const pointDown = "imports point strictly down; declare a small interface where it is used"

// layerBreaches reports each package with an import that does not point strictly down.
func layerBreaches(pkgs []pkg) (breaches []string) {
	for _, p := range pkgs {
		from, fromLayer := entryOf(p.ImportPath)
		if fromLayer < 0 {
			breaches = append(breaches, fmt.Sprintf("%s: has no layer; give it an entry in tools/lint/layers.go", p.ImportPath))
			continue
		}

		for _, imported := range p.Imports {
			if to, toLayer := entryOf(imported); to != from && toLayer >= fromLayer {
				breaches = append(breaches, fmt.Sprintf("%s (layer %d) imports %s (layer %d): %s",
					p.ImportPath, fromLayer, imported, toLayer, pointDown))
			}
		}
	}
	return breaches
}

// entryOf returns the entry of layers that includes a package, and its layer. That is -1 for a package without an entry.
func entryOf(importPath string) (entry string, layer int) {
	entry, isOwn := strings.CutPrefix(importPath, module+"/")
	for isOwn && entry != "." {
		if layer := slices.IndexFunc(layers, func(entries []string) bool { return slices.Contains(entries, entry) }); layer >= 0 {
			return entry, layer
		}
		entry = path.Dir(entry)
	}
	return "", -1
}
