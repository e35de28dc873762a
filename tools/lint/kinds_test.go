package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyAKindKnowsItsNames(t *testing.T) {
	tests := []struct {
		name, dir, imports, code string
		want                     string // part of the breach; "" for none
	}{
		{"an import", "internal/rollout/release", "internal/kinds/wso2", "", "imports"},
		{"an import of a part", "syncer", "internal/kinds/wso2/carbon", "", "imports"},
		{"an import of another kind", "internal/rollout/planner", "internal/kinds/nginx", "", "imports"},
		{"an import of a new kind", "internal/base/text", "internal/kinds/beacon", "", "imports"},
		{"the list of kinds", "internal/api", "internal/kinds", "", ""},
		{"the questions", "internal/api", "internal/kinds/kind", "", ""},
		{"an extension", "internal/api", "", `const ext = ".car"`, `p.go:2: spells ".car"`},
		{"a backup", "syncer/worktree", "", `const ext = ".back"`, `spells ".back"`},
		{"a folder", "syncer/deletions", "", `const dir = "a/synapse-configs"`, `spells "synapse"`},
		{"an identifier", "syncer/loop", "", `var isRefusedCAR bool`, `CAR"`},
		{"a message", "node", "", `const advice = "Save it in the Publisher."`, `spells "Publisher"`},
		{"similar words", "node", "", `var carrier, DISCARD, publisher = "a.cart", "CARE", 0`, ""},
		{"a comment", "syncer", "", `// WSO2 deploys a.car.`, ""},
		{"a link to the manual", "node", "", `const advice = "See docs/shared-mounts.md#wso2s-layouts."`, ""},
		{"a released name", "node/offline", "", `var role = config.WSO2Manager`, ""},
		{"that name elsewhere", "syncer", "", `var role = config.WSO2Manager`, `spells "WSO2"`},
		{"a command", "internal/command/setup", "internal/kinds/wso2", `const ext = ".car"`, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p := pkg{ImportPath: module + "/" + tt.dir, Dir: t.TempDir(), GoFiles: []string{"p.go"}}
			p.Imports = []string{module + "/" + tt.imports}
			if err := os.WriteFile(filepath.Join(p.Dir, "p.go"), []byte("package p\n"+tt.code), 0o600); err != nil {
				t.Fatal(err)
			}

			got, err := kindBreaches([]pkg{p})
			if err != nil {
				t.Fatal(err)
			}
			expect(t, got, tt.want)
		})
	}
}
