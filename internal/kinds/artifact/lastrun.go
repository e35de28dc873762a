package artifact

import (
	"maps"
	"slices"

	"github.com/gatesync/gatesync/internal/base/versioned"
	"github.com/gatesync/gatesync/manifest"
)

// Version is a file with some content.
type Version struct {
	Path   manifest.Path `json:"path"`
	Digest string        `json:"digest"`
}

// maxRetired is how many files RunMemory keeps that the gateway no longer has.
const maxRetired = 1024

// RunMemory remembers the last version of each file that a gateway has run. It serves only for advice, so it ends with the daemon.
// The zero value is ready for use.
type RunMemory struct {
	files   map[manifest.Path]lastRun
	reports int
}

type lastRun struct {
	digest string
	report int // the number of the last report in which it ran
}

// Note records the running files of a report, and sets LastRun in its refused items.
func (m *RunMemory) Note(r Report) {
	if m.files == nil {
		m.files = map[manifest.Path]lastRun{}
	}
	if len(m.files) > len(r.Running)+len(r.Items)+maxRetired {
		maps.DeleteFunc(m.files, func(p manifest.Path, _ lastRun) bool {
			return !slices.ContainsFunc(r.Items, func(it Item) bool { return it.Path == string(p) })
		})
	}

	m.reports++
	for p, digest := range r.Running {
		m.files[p] = lastRun{digest, m.reports}
	}

	for i, it := range r.Items {
		if it.State == Refused {
			r.Items[i].LastRun = m.predecessor(manifest.Path(it.Path), r.Outages)
		}
	}
}

// predecessor returns the version that ran in the place of a refused file. It is zero if none is known.
func (m *RunMemory) predecessor(refused manifest.Path, outages []Outage) Version {
	found := refused
	if i := slices.IndexFunc(outages, func(o Outage) bool { return o.Path == refused }); i >= 0 {
		found = outages[i].Earlier
	} else if _, hasRun := m.files[refused]; !hasRun {
		found = m.lastNamesake(refused)
	}

	if run, hasRun := m.files[found]; hasRun {
		return Version{found, run.digest}
	}
	return Version{}
}

// lastNamesake returns the file that has stopped running last, among those whose names differ only in the version. It may be "".
func (m *RunMemory) lastNamesake(refused manifest.Path) (found manifest.Path) {
	for p, run := range m.files {
		if run.report == m.reports || !versioned.Same(p, refused) {
			continue
		}
		if best := m.files[found].report; run.report > best || run.report == best && p > found {
			found = p
		}
	}
	return found
}
