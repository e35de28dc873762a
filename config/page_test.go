package config

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/gatesync/gatesync/internal/policy/setting"
	"github.com/gatesync/gatesync/internal/testbed/docpage"
)

func TestManualListsTheSettings(t *testing.T) {
	docpage.Check(t, "../docs/configuration.md", "node", settingsTable(Default(), setting.NodeKeys()))
	docpage.Check(t, "../docs/configuration.md", "trees", settingsTable(Tree{}, setting.TreeKeys()))
}

func settingsTable[T Config | Tree](defaults T, keys []setting.Key) string {
	table := "| key | default | meaning |\n| --- | --- | --- |\n"
	for _, k := range keys {
		if value := setting.Field(&defaults, k.Name); !value.IsZero() || value.Kind() == reflect.Bool {
			k.Unset = "`" + inYAML(value, quote) + "`"
		}
		table += fmt.Sprintf("| `%s`%s | %s | %s |\n", k.Name, map[setting.Effect]string{setting.Restart: "†"}[k.Effect], k.Unset, k.Meaning)
	}
	return table
}
