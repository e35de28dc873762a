package client

import (
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestARollbackByNameDeletesNoSuccessorAlone(t *testing.T) {
	treeWith := func(p manifest.Path) *manifest.Manifest {
		m := manifest.New()
		m.Set(p, manifest.Node{Entry: manifest.Entry{Kind: manifest.File}})
		return m
	}

	for _, c := range []struct {
		was, is   manifest.Path
		name      string
		isRefused bool
	}{
		{"api/admin--Orders_v1.xml", "api/admin--Orders_v2.xml", "Orders", true},
		{"apps/shop_1.0.0.car", "apps/shop_1.0.1.car", "shop", true},
		{"api/admin--Orders_v1.xml", "api/admin--Orders_v2.xml", "Orders:2", false},
		{"api/admin--Orders_v1.xml", "api/admin--Orders_v1.xml", "Orders", false},
		{"api/admin--Stock_v1.xml", "api/admin--Orders_v1.xml", "Orders", false},
	} {
		err := checkReplacedVersion(treeWith(c.was), treeWith(c.is), []manifest.Path{c.is}, []string{c.name})
		if (err != nil) != c.isRefused {
			t.Errorf("%s from %s back to %s: %v", c.name, c.is, c.was, err)
		}
	}
}
