package config

import (
	"reflect"
	"slices"
	"testing"

	"github.com/gatesync/gatesync/config/setting"
)

func TestEachKeyHasOneEffect(t *testing.T) {
	for of, table := range map[reflect.Type]setting.Table{reflect.TypeFor[Config](): setting.Node(), reflect.TypeFor[Tree](): setting.Tree()} {
		var keys []string
		for _, l := range leaves(of, "", nil) {
			keys = append(keys, l.key)
		}
		rows := slices.Concat(table[setting.Live], table[setting.Reopen], table[setting.Restart])
		slices.Sort(keys)
		if slices.Sort(rows); !slices.Equal(rows, keys) {
			t.Errorf("%s has the keys\n%q\nand config/setting has\n%q", of, keys, rows)
		}
	}
}
