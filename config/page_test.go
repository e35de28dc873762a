package config

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/config/setting"
)

func TestManualListsTheSettings(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	_, tables, _ := strings.Cut(string(page), "\n## The node\n")
	node, trees, _ := strings.Cut(tables, "\n## Trees\n")
	checkSettingsTable(t, node, Default(), setting.Node())
	checkSettingsTable(t, trees, Tree{}, setting.Tree())
}

// checkSettingsTable requires one row for each key, with its default, and with a dagger if it needs a restart.
func checkSettingsTable[T Config | Tree](t *testing.T, section string, defaults T, table setting.Table) {
	t.Helper()
	for _, key := range table.Keys() {
		row := "\n| `" + key + "` |"
		if slices.Contains(table[setting.Restart], key) {
			row = "\n| `" + key + "`† |"
		}
		if value := setting.Field(&defaults, key); !value.IsZero() || value.Kind() == reflect.Bool {
			row += " `" + inYAML(value, quote) + "` |"
		}
		if !strings.Contains(section, row) {
			t.Errorf("docs/reference/configuration.md lacks a row that begins with%s", row)
		}
	}
	if rows := strings.Count(section, "\n| `"); rows != len(table.Keys()) {
		t.Errorf("docs/reference/configuration.md has %d rows for %d keys", rows, len(table.Keys()))
	}
}

func TestManualHasAValidExample(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := strings.Split(string(page), "```yaml\n")

	for i, gateway := range []string{"API Manager", "nginx"} {
		example, _, _ := strings.Cut(blocks[i+1], "```")
		cfg, _, err := Check([]byte(example), "gatesync.yaml", t.TempDir(), Source{})
		if err != nil || cfg.Name != "gw1" || len(cfg.Trees) != 2 {
			t.Errorf("%s: node %q with %d trees: %v", gateway, cfg.Name, len(cfg.Trees), err)
		}
	}
}
