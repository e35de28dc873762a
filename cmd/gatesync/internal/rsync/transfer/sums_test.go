package transfer

import "testing"

func TestSumTableKnowsOnlyUnchangedFiles(t *testing.T) {
	var offers []*offer
	for i := range byte(100) {
		offers = append(offers, &offer{stamp: stamp{identity{1, 1000 - 7*uint64(i)}, 1, -1, 1}, sum: sumOf([]byte{i}), maskOnly: i})
	}
	offers[0].sum = ""
	file := t.TempDir() + "/sums"
	writeCache(file, tableOf(offers))
	table := readCache[sumTable](file)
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
