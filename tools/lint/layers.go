package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// level has the level of each directory outside the rooms. A package may only depend on packages of lower levels, also through
// a room. A package below one of these directories has the same level, unless it has its own row.
// docs/design/architecture.md says what each directory is for.
var level = map[string]int{
	"cluster":                       0,
	"manifest":                      0,
	"pulse":                         0,
	"testkit":                       0,
	"wait":                          0,
	"work":                          0,
	"xmlmeaning":                    0,
	"config":                        1,
	"proto":                         1,
	"records":                       1,
	"vfs":                           1,
	"blob":                          2,
	"checkout":                      2,
	"delta":                         2,
	"history":                       2,
	"sealed":                        2,
	"syncer/loop":                   2,
	"cmd/gatesync/internal/agent":   3,
	"fallback":                      3,
	"fallback/share":                3, // beside fallback, which declares what it needs of it
	"raftstore/machine":             3,
	"syncer/worktree":               3,
	"transport":                     3,
	"cmd/gatesync/internal/systemd": 4,
	"fallback/target":               4,
	"transport/skew":                4,
	"node/local":                    4,
	"internal/rollout/release":      4,
	"raftstore":                     4,
	"syncer":                        4,
	"backup":                        5,
	"cmd/gatesync/internal/push":    5,
	"internal/datadir":              5,
	"internal/rollout/ready":        5,
	"internal/trees":                5,
	"internal/report/why":           5,
	"cmd/gatesync/internal/rsync":   6,
	"internal/members/certificates": 6,
	"internal/trees/content":        6,
	"internal/trees/export":         6,
	"internal/trees/locks":          6,
	"internal/members/observer":     6,
	"internal/members/peers":        6,
	"internal/trees/samedeletion":   7,
	"internal/trees/trials":         7,
	"internal/members/leader":       7,
	"internal/members":              7,
	"node/status":                   7,
	"cmd/gatesync/internal/demo":    8,
	"internal/members/halt":         8,
	"doctor":                        9,
	"internal/trees/tree":           10,
	"node/offline":                  10,
	"web":                           10,
	"cmd/gatesync/internal/top":     11,
	"cmd/gatesync/internal/up":      11,
	"internal/api":                  11,
	"internal/members/lineage":      11,
	"internal/trees/opener":         11,
	"internal/report":               11,
	"node":                          12,
	"cmd":                           13,
	"integration":                   15,
}

// layerBreaches reports each package outside the rooms with a dependency that does not point strictly down. Packages of one
// family, which means below the same row, may import each other, because Go itself forbids cycles.
func layerBreaches(pkgs []pkg) (breaches []string) {
	for _, p := range pkgs {
		if _, isInRoom := roomOf(p.ImportPath); isInRoom {
			continue
		}
		from, ok := family(p.ImportPath)
		if !ok {
			breaches = append(breaches, fmt.Sprintf("%s: has no level; give it a row in tools/lint/layers.go and in %s", p.ImportPath, mapPage))
			continue
		}

		for _, dependency := range p.dependencies() {
			to, ok := family(dependency)
			if ok && to != from && level[to] >= level[from] {
				breaches = append(breaches, fmt.Sprintf("%s (level %d) depends on %s (level %d): %s",
					p.ImportPath, level[from], dependency, level[to], pointDown))
				break
			}
		}
	}
	return breaches
}

// pointDown is the remedy for an import in the wrong direction.
const pointDown = "imports point strictly down; declare a small interface where it is used"

// mapPage has the map of the packages. A row is indented if its package lies in the one above.
const mapPage = "docs/design/architecture.md"

// mapBreaches reports each row of level that the map of the packages lacks.
func mapBreaches(dir string) (breaches []string, err error) {
	text, err := os.ReadFile(filepath.Join(dir, mapPage))
	if err != nil {
		return nil, err
	}
	mapped, above := map[string]bool{}, ""
	for line := range strings.Lines(string(text)) {
		names, _, _ := strings.Cut(strings.TrimLeft(line, " "), "  ")
		for name := range strings.SplitSeq(names, ", ") {
			if strings.HasPrefix(line, "  ") {
				name = above + "/" + name
			} else {
				above = name
			}
			mapped[name] = true
		}
	}
	for _, row := range slices.Sorted(maps.Keys(level)) {
		if !mapped[row] && row != "cmd" { // which has a row for each program
			breaches = append(breaches, fmt.Sprintf("%s: the map of the packages lacks %s", mapPage, row))
		}
	}
	return breaches, nil
}

// family returns the row that applies to a package, which is the one of its nearest parent
// directory.
func family(importPath string) (row string, ok bool) {
	rel, ok := strings.CutPrefix(importPath, module+"/")
	if !ok {
		return "", false
	}
	for {
		if _, ok := level[rel]; ok {
			return rel, true
		}
		i := strings.LastIndexByte(rel, '/')
		if i < 0 {
			return "", false
		}
		rel = rel[:i]
	}
}
