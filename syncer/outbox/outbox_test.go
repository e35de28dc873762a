package outbox

import (
	"slices"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

var now = time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)

func file(content string) manifest.Entry {
	return manifest.Entry{Kind: manifest.File, Size: int64(len(content)), Digest: manifest.DigestOf([]byte(content))}
}

func sent(p manifest.Path, content string, unit int) artifact.Decision {
	return artifact.Decision{LocalEdit: artifact.LocalEdit{Path: p, New: file(content)}, Step: artifact.Send, Unit: unit}
}

// waiting returns an Outbox in which each path has the content "1". Its rules must hold at the end of the test.
func waiting(t *testing.T, paths ...manifest.Path) *Outbox {
	o := New()
	for _, p := range paths {
		o.Begin(p, Edit{Entry: file("1"), Since: now})
	}

	t.Cleanup(func() {
		if err := o.Check(func(manifest.Path) bool { return true }); err != nil {
			t.Error(err)
		}
	})
	return o
}

func TestDecisionsOfOneUnitShareIt(t *testing.T) {
	o := waiting(t, "a", "b", "c")
	o.Decide([]artifact.Decision{sent("b", "1", 1), sent("c", "1", 2), sent("a", "1", 1)}, now)

	if got := o.Paths(o.UnitOf("b")); !slices.Equal(got, []manifest.Path{"a", "b"}) {
		t.Errorf("the unit of b is %v, want a and b", got)
	}
	if o.UnitOf("c") != nil {
		t.Error("a single edit has a unit")
	}
}

func TestAUnitWithAnotherVersionWaitsForTheNextDecision(t *testing.T) {
	o := waiting(t, "a", "b")
	o.Begin("b", Edit{Entry: file("2"), Since: now})

	o.Decide([]artifact.Decision{sent("a", "1", 1), sent("b", "1", 1)}, now)
	if !o.UnitOf("a").IsOutdated || o.Edit("b").Step.Sends() {
		t.Fatal("a decision about an earlier version lets a part of its unit go")
	}

	o.Decide([]artifact.Decision{sent("a", "1", 1), sent("b", "2", 1)}, now)
	if u := o.UnitOf("a"); u.IsOutdated || u != o.UnitOf("b") {
		t.Errorf("the next decision gives %+v, want one whole unit", u)
	}
}

func TestADeclaredUnitLastsUntilItsDeadline(t *testing.T) {
	o := waiting(t, "a", "b")
	o.Declare([]manifest.Path{"a", "b"}, now.Add(time.Minute))
	o.Decide([]artifact.Decision{sent("a", "1", 1), sent("b", "1", 2)}, now)

	if units := o.Units(now); len(units) != 1 || len(o.Paths(units[0])) != 2 {
		t.Errorf("a decision has divided a declared unit into %+v", units)
	}
	if units := o.Units(now.Add(time.Minute)); len(units) != 0 || o.UnitOf("a") != nil {
		t.Errorf("%+v outlives its deadline", units)
	}
}

func TestCheckFindsAnEditWithoutWork(t *testing.T) {
	if err := waiting(t, "a").Check(func(manifest.Path) bool { return false }); err == nil {
		t.Error("Check passes an edit that the loop has forgotten")
	}
}
