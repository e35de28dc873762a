package unit

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/gatesync/gatesync/manifest"
)

var start = time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)

func file(content manifest.Path) manifest.Entry {
	return manifest.Entry{Kind: manifest.File, Size: int64(len(content)), Digest: manifest.DigestOf([]byte(content))}
}

func deleted(p manifest.Path, claims ...Claim) Edit {
	return Edit{Path: p, Whole: p, Old: file(p), Had: claims, Since: start}
}

func added(p manifest.Path, claims ...Claim) Edit {
	return Edit{Path: p, Whole: p, New: file(p), Has: claims, Since: start}
}

func (e Edit) with(change func(*Edit)) Edit {
	change(&e)
	return e
}

// describe writes the units in the order of their first edits. A deletion has its successor after an arrow.
func describe(edits []Edit) string {
	units := Group(edits)
	var all []string
	for _, e := range edits {
		if u := units[e.Path]; u.Paths[0] == e.Path {
			var names []string
			for _, p := range u.Paths {
				names = append(names, strings.TrimSuffix(string(p+">"+u.Successors[p]), ">"))
			}
			all = append(all, strings.Join(names, " "))
		}
	}
	return strings.Join(all, " | ")
}

func TestWhichEditsShareAUnit(t *testing.T) {
	refused := func(e *Edit) { e.IsRefused = true }
	cutOff := func(e *Edit) { e.IsRefused, e.MayReplaceAny = true, true }
	later := func(d time.Duration) func(*Edit) { return func(e *Edit) { e.Since = start.Add(d) } }
	inShop := func(e *Edit) { e.Whole = "shop" }
	page := added("shop/index.jsp").with(inShop).with(func(e *Edit) { e.IsPage = true })
	swapped := func(e *Edit) { e.SwappedIn = "cars" }

	for name, c := range map[string]struct {
		edits []Edit
		want  string
	}{
		"a renamed application":   {[]Edit{deleted("a.car", "x"), added("b.car", "x")}, "a.car>b.car b.car"},
		"unrelated applications":  {[]Edit{deleted("a.car", "x"), added("b.car", "y")}, "a.car | b.car"},
		"numbered applications":   {[]Edit{added("team-1.car", "x"), added("team-2.car", "y")}, "team-1.car | team-2.car"},
		"a split application":     {[]Edit{deleted("a.car", "x", "y"), added("b.car", "x"), added("c.car", "y")}, "a.car>c.car b.car c.car"},
		"an API's next version":   {[]Edit{deleted("a_v1.xml", "x"), added("a_v2.xml", "y")}, "a_v1.xml>a_v2.xml a_v2.xml"},
		"claims beat the name":    {[]Edit{deleted("a_1.x", "x"), added("a_2.x", "y"), added("b.x", "x")}, "a_1.x>b.x b.x | a_2.x"},
		"a refused version":       {[]Edit{deleted("a.car", "x"), added("b.car", "x").with(refused)}, "a.car>b.car b.car"},
		"its correction":          {[]Edit{deleted("a", "x"), added("b", "x").with(refused), added("c", "x")}, "a>c c | b"},
		"a cut-off file":          {[]Edit{deleted("a.car", "x"), added("b.car").with(cutOff)}, "a.car>b.car b.car"},
		"one in another folder":   {[]Edit{deleted("a.car", "x"), added("1/b.car").with(cutOff)}, "a.car | 1/b.car"},
		"a forgotten one":         {[]Edit{deleted("a.car", "x").with(later(time.Hour)), added("b.car").with(cutOff)}, "a.car | b.car"},
		"one beside a successor":  {[]Edit{deleted("a", "x"), added("b").with(cutOff), added("c", "x")}, "a>c c | b"},
		"one that is a successor": {[]Edit{deleted("a", "x"), added("b", "y").with(cutOff), deleted("c", "y")}, "a | b c>b"},
		"a moved file":            {[]Edit{deleted("1/a", "x"), added("2/b", "y").with(func(e *Edit) { e.New = file("1/a") })}, "1/a>2/b 2/b"},
		"a page with code":        {[]Edit{added("shop/a.jar").with(inShop), page}, "shop/a.jar shop/index.jsp"},
		"a later page":            {[]Edit{added("shop/a.jar").with(inShop), page.with(later(time.Minute))}, "shop/a.jar | shop/index.jsp"},
		"a swapped folder":        {[]Edit{deleted("cars/a", "x").with(swapped), added("cars/b", "y").with(swapped)}, "cars/a cars/b"},
		"held with another":       {[]Edit{added("a").with(func(e *Edit) { e.HeldWith = "b" }), added("b")}, "a b"},
		"held with one that went": {[]Edit{added("a").with(func(e *Edit) { e.HeldWith = "c" }), added("b")}, "a | b"},
	} {
		if got := describe(c.edits); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestTwoNewFilesShareAUnitExactlyIfClaimsConnectThem(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		someClaims := rapid.SliceOfN(rapid.SampledFrom([]Claim{"a", "b", "c", "d", "e"}), 0, 2)
		var edits []Edit
		for i, claims := range rapid.SliceOfN(someClaims, 0, 8).Draw(t, "claims") {
			edits = append(edits, added(manifest.Path(fmt.Sprint(i)), claims...))
		}
		units := Group(rapid.Permutation(edits).Draw(t, "order"))

		for _, e := range edits {
			want := connected(e, edits)
			if got := slices.Sorted(slices.Values(units[e.Path].Paths)); !slices.Equal(got, want) {
				t.Fatalf("the unit of %s is %v, want %v", e.Path, got, want)
			}
		}
	})
}

// connected is the slow definition of a unit.
func connected(first Edit, edits []Edit) []manifest.Path {
	paths, claims := []manifest.Path{first.Path}, slices.Clone(first.Has)
	for range edits {
		for _, e := range edits {
			if Overlap(e.Has, claims) {
				paths, claims = append(paths, e.Path), append(claims, e.Has...)
			}
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

func TestANeededUnitComesWhole(t *testing.T) {
	units := Group([]Edit{added("config"), deleted("shop", "api"), added("store", "api"), added("pay")})
	needs := map[manifest.Path][]manifest.Path{"config": {"shop"}}

	got := units.With([]manifest.Path{"config"}, func(p manifest.Path) []manifest.Path { return needs[p] })
	if want := []manifest.Path{"config", "shop", "store"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
