package loop

import (
	"slices"
	"testing"
	"time"

	"github.com/gatesync/gatesync/manifest"
)

func TestAFileWhoseReplacementLiesReadyIsReplacedInOneRevision(t *testing.T) {
	car := carOf(0, 0)
	for _, upload := range []manifest.Path{car + ".tmp", car + ".new", "carbonapps/upload.part"} {
		a := newAuthor("plain", 2)
		a.sent = func(batch Propose) {
			if slices.ContainsFunc(batch.Changes, func(c manifest.Change) bool { return c.Path == car && c.New.Absent() }) {
				t.Errorf("beside %s, the file is deleted", upload)
			}
		}
		a.text[upload], a.text[car+".bak"] = "next", car.Base()

		a.write(upload)
		a.pass(2 * time.Second)
		a.remove(car)
		a.write(car + ".bak")
		a.pass(4 * time.Second)

		a.gone, a.text[car] = nil, "next"
		a.remove(upload)
		a.write(car)
		a.pass(5 * time.Second)
		if a.view.Manifest.Entry(car).Digest != manifest.DigestOf([]byte("next")) || a.has(upload) {
			t.Errorf("%s has not replaced the file", upload)
		}
	}
}

func TestOnlyASpareDelaysADeletionAndOnlyBriefly(t *testing.T) {
	car := carOf(0, 0)
	for _, c := range []struct {
		beside manifest.Path
		text   string
		within time.Duration
	}{
		{car + ".bak", car.Base(), 2 * time.Second},
		{carOf(0, 1), "next", 2 * time.Second},
		{carOf(1, 0) + ".tmp", "next", 2 * time.Second},
		{"elsewhere.tmp", "next", 2 * time.Second},
		{car + ".new", "next", 12 * time.Second},
	} {
		a := newAuthor("plain", 2)
		a.text[c.beside] = c.text
		a.write(c.beside)
		a.remove(car)
		a.pass(c.within)
		if a.has(car) {
			t.Errorf("beside %s, the deletion takes more than %s", c.beside, c.within)
		}
	}
}
