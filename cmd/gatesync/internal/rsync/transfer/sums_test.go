package transfer

import (
	"maps"
	"testing"
)

func TestSumTableKnowsOnlyUnchangedFiles(t *testing.T) {
	var offers []*offer
	for i := range byte(100) {
		offers = append(offers, &offer{stamp: stamp{identity{1, 1000 - 7*uint64(i)}, 1, -1, 1}, sum: sumOf([]byte{i}), maskOnly: i})
	}
	offers[0].sum = ""
	file := t.TempDir() + "/sums"
	writeCache(file, records{table: tableOf(offers)})
	table := readCache(file).table
	for _, o := range offers {
		if content, mask := table.find(o.stamp); content != o.sum || mask != o.maskOnly {
			t.Errorf("%+v: %x, %o", o.stamp, content, mask)
		}
		id := o.stamp.ID
		for _, changed := range []stamp{
			{identity{2, id.Ino}, 1, -1, 1}, {identity{1, id.Ino + 1}, 1, -1, 1}, {id, 0, -1, 1}, {id, 1, 0, 1}, {id, 1, -1, 0},
		} {
			if content, _ := table.find(changed); content != "" {
				t.Errorf("%+v has a sum", changed)
			}
		}
	}
}

func TestRecordsOfEarlierReleasesMoveIntoTheTable(t *testing.T) {
	file := t.TempDir() + "/records"
	a, b := brought{sumOf("a"), stamp{identity{1, 2}, 3, -4, 5}}, brought{Sum: sumOf("b")}
	writeCache(file, records{Brought: map[string]brought{"same": a, "changed": a, "deleted": a}, MountPoint: "/srv"})
	for _, changes := range []map[string]brought{nil, {"changed": b, "deleted": {}, "new": b}} {
		c := readCache(file)
		maps.Copy(c.Brought, changes)
		c.compact()
		writeCache(file, c)
	}
	c := readCache(file)
	for path, want := range map[string]brought{"same": a, "changed": b, "deleted": {}, "new": b, "unknown": {}} {
		if got := c.at(path); got != want {
			t.Errorf("%s: %v, want %v", path, got, want)
		}
	}
	if len(c.table) != 3*rowSize || c.MountPoint != "/srv" {
		t.Errorf("%+v", c)
	}
}
