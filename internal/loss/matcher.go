package loss

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/gatesync/gatesync/internal/tempname"
	"github.com/gatesync/gatesync/manifest"
)

// maxPause is the longest pause within one run of changes. Some tools add the new files first and then
// delete the old ones, so the files of the run that leads to a deletion count as new.
const maxPause = 2 * time.Second

// matcher pairs missing files with new ones. A new file succeeds one missing file at most.
type matcher struct {
	missing []Missing
	arrived []New
	open    []int       // the missing files that are still a loss, the latest first
	free    []int       // the new files that have succeeded none, the latest first
	runs    []time.Time // when each run of changes began, in order
}

func newMatcher(missing []Missing, arrived []New) *matcher {
	m := &matcher{missing: missing, arrived: arrived}
	var times []time.Time
	for i, f := range missing {
		m.open, times = append(m.open, i), append(times, f.Went)
	}
	for i, f := range arrived {
		m.free, times = append(m.free, i), append(times, f.Since)
	}
	slices.SortFunc(m.open, func(a, b int) int {
		return cmp.Or(missing[b].Went.Compare(missing[a].Went), manifest.Compare(missing[a].Path, missing[b].Path))
	})
	m.sortFree()
	slices.SortFunc(times, time.Time.Compare)
	for i, at := range times {
		if i == 0 || at.Sub(times[i-1]) > maxPause {
			m.runs = append(m.runs, at)
		}
	}
	return m
}

func (m *matcher) sortFree() {
	slices.SortFunc(m.free, func(a, b int) int {
		return cmp.Or(m.arrived[b].Since.Compare(m.arrived[a].Since), manifest.Compare(m.arrived[a].Path, m.arrived[b].Path))
	})
}

// belongsTo reports whether a new file is part of the deployment that removed f. It is if it appeared after
// f went. It also is if it appeared in the same run of changes, and later than the missing files did.
func (m *matcher) belongsTo(f Missing, to New, latest time.Time) bool {
	run, exact := slices.BinarySearchFunc(m.runs, f.Went, time.Time.Compare)
	if !exact {
		run--
	}
	return !to.Since.Before(f.Went) || !to.Since.Before(m.runs[run]) && to.Since.After(latest)
}

// excuse takes the files for which noLoss is true out of the loss, and returns them.
func (m *matcher) excuse(noLoss func(Missing) bool) map[int]bool {
	excused := map[int]bool{}
	for _, i := range m.open {
		if noLoss(m.missing[i]) {
			excused[i] = true
		}
	}
	m.open = slices.DeleteFunc(m.open, func(i int) bool { return excused[i] })
	return excused
}

// missesNewFiles reports whether a file that is about to be deleted was new a short time ago.
func (m *matcher) missesNewFiles() bool {
	return slices.ContainsFunc(m.open, func(i int) bool { return m.missing[i].Stage != Done && !m.missing[i].Since.IsZero() })
}

// refills pairs missing files with the staged files that were moved into their directory. Such a move brings
// a new file, as in `mv conf.new conf`. Any other move replaces nothing, because the gateway had that file before.
func (m *matcher) refills(moved map[int]int) map[int]int {
	staged := &matcher{missing: m.missing, arrived: m.arrived, open: m.open, runs: m.runs}
	for from, to := range moved {
		f := m.missing[from]
		if _, named := stagedFor(f.Path); f.Path.Dir() != m.arrived[to].Path.Dir() && (f.Unused || named) {
			staged.free = append(staged.free, to)
		}
	}
	staged.sortFree()
	pairs := pair(staged, extensionKey, func(f Missing, to New) bool { return m.belongsTo(f, to, f.Accepted) })
	m.take(pairs)
	return pairs
}

// excuseSuperseded takes the files out of the loss whose replacements have gone, too. The replacements count
// in their place, so that several releases in a row lose no more than the last one. lost lists the possible replacements.
func (m *matcher) excuseSuperseded(lost []int) {
	earlier := &matcher{missing: m.missing, open: m.open}
	for _, i := range lost {
		if f := m.missing[i]; f.Unused && f.Since.Before(f.Went) {
			earlier.free, earlier.arrived = append(earlier.free, len(earlier.arrived)), append(earlier.arrived, New{File: f.File})
		}
	}
	earlier.sortFree()
	earlier.replace(func(f Missing, to New) bool { return !to.Since.Before(f.Went) })
	m.open = earlier.open
}

// moves pairs files with equal content. A move may also be a copy that is followed by a deletion after
// a pause, unless the copy is a backup.
func (m *matcher) moves() map[int]int {
	latest := map[Content]time.Time{}
	for _, f := range m.missing {
		if f.Since.After(latest[f.Content]) {
			latest[f.Content] = f.Since
		}
	}
	pairs := pair(m, func(f File) Content { return f.Content }, func(f Missing, to New) bool {
		return m.belongsTo(f, to, latest[f.Content]) || to.Since.Sub(latest[f.Content]) > maxPause && !isBackup(to.Path)
	})
	m.take(pairs)
	return pairs
}

// replacements pairs missing files with the new files of their deployment.
func (m *matcher) replacements() map[int]int {
	var latest time.Time
	for _, i := range m.open {
		if at := m.missing[i].Accepted; at.After(latest) {
			latest = at
		}
	}
	return m.replace(func(f Missing, to New) bool { return m.belongsTo(f, to, latest) })
}

// replace pairs the files that have the same name, and then those that have the same directory and extension.
// Other new files count only if they replace at least half of the rest, because a gateway also writes files of its own.
func (m *matcher) replace(fits func(Missing, New) bool) map[int]int {
	all := map[int]int{}
	for _, key := range []func(File) string{nameKey, extensionKey} {
		similar := pair(m, key, fits)
		m.take(similar)
		maps.Copy(all, similar)
	}
	if others := pair(m, func(File) bool { return true }, fits); 2*len(others) >= len(m.open) {
		m.take(others)
		maps.Copy(all, others)
	}
	return all
}

// successors is replacements for a change that may come from a wrong directory. Unless other files show that
// the trees are related, a new file must also begin with the same word as the one that it replaces.
func (m *matcher) successors(related bool) map[int]int {
	fits := func(Missing, New) bool { return true }
	all := pair(m, nameKey, fits)
	m.take(all)
	key := extensionKey
	if !related && len(all) == 0 {
		key = firstWordKey
	}
	similar := pair(m, key, fits)
	m.take(similar)
	maps.Copy(all, similar)
	return all
}

// firstWordKey is equal for orders_1.0.car and orders_1.1.car in one directory.
func firstWordKey(f File) string {
	name := f.Path.Base()
	if end := strings.IndexFunc(name, func(r rune) bool { return !unicode.IsLetter(r) }); end >= 0 {
		name = name[:end]
	}
	return extensionKey(f) + "/" + name
}

func nameKey(f File) string { return f.Path.Base() }

// extensionKey is equal for the files of one directory that have the same extension. A file without
// an extension has a key of its own.
func extensionKey(f File) string {
	ext := path.Ext(f.Path.Base())
	if ext == "" {
		return string(f.Path)
	}
	return string(f.Path.Dir()) + "/*" + ext
}

// pair gives each open file the latest free file with the same key, if that fits. An earlier one would not fit
// better. A file with a temporary name succeeds no other.
func pair[K comparable](m *matcher, key func(File) K, fits func(Missing, New) bool) map[int]int {
	free := map[K][]int{}
	for _, i := range m.free {
		if f := m.arrived[i].File; !tempname.Is(f.Path) {
			free[key(f)] = append(free[key(f)], i)
		}
	}
	pairs := map[int]int{}
	for _, i := range m.open {
		k := key(m.missing[i].File)
		if to := free[k]; len(to) > 0 && fits(m.missing[i], m.arrived[to[0]]) {
			pairs[i], free[k] = to[0], to[1:]
		}
	}
	return pairs
}

// take removes some pairs from the open and the free files.
func (m *matcher) take(pairs map[int]int) {
	taken := make([]bool, len(m.arrived))
	for _, to := range pairs {
		taken[to] = true
	}
	m.open = slices.DeleteFunc(m.open, func(i int) bool { _, paired := pairs[i]; return paired })
	m.free = slices.DeleteFunc(m.free, func(i int) bool { return taken[i] })
}
