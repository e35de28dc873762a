package transfer

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/policy/loss"
	"github.com/gatesync/gatesync/manifest"
)

// lossWindow is how long deletions count for later runs.
const lossWindow = time.Minute

// guardMemory is what the deletion guard knows of earlier runs.
type guardMemory struct {
	// AddedInHold has the files that held runs have added. They stay new, because otherwise the second
	// copy of a wrong source would find a larger tree and pass.
	AddedInHold map[string]bool
	Held        map[string]bool // the files that the last run has held
	Losses      []recentLoss
}

type recentLoss struct {
	At    time.Time
	Files int
}

// judge reports whether the deletions look like the effect of a wrong source, and sets their successors.
// hiddenInCommon is true if both ends have a path that the rules exclude.
//
// Deletions that the command line spells out do not count, because programs like lsyncd list just the changed paths.
func (m *guardMemory) judge(items []*item, extras []*extra, hiddenInCommon bool, now time.Time) (hold bool) {
	var c loss.Change
	var kept []loss.File
	var arriving []*item
	for _, it := range items {
		switch {
		case it.IsDir() || it.skipped && it.old == nil:
		case it.old != nil && !it.old.IsDir() && !m.AddedInHold[it.Path]:
			kept = append(kept, lossFile(it.Entry, it.sum))
		default:
			arriving, c.New = append(arriving, it), append(c.New, loss.New{File: lossFile(it.Entry, it.sum)})
		}
	}
	related := hiddenInCommon || len(kept) > 0
	corrected := m.isCorrected(kept)
	leaving := slices.DeleteFunc(slices.Clone(extras), func(x *extra) bool {
		return x.IsDir() || x.excluded || x.named && related || corrected && m.AddedInHold[x.Path]
	})
	for _, x := range leaving {
		c.Missing, c.NewRoot = append(c.Missing, loss.Missing{File: lossFile(x.Entry, x.sum)}), c.NewRoot || !x.named
	}
	if m.AddedInHold, m.Held = nil, nil; len(leaving) == 0 {
		return false
	}
	m.Losses = slices.DeleteFunc(m.Losses, func(l recentLoss) bool { return now.Sub(l.At).Abs() > lossWindow })
	for _, l := range m.Losses {
		c.LostBefore += l.Files
	}
	c.Kept, c.Present = len(kept), slices.Values(kept)
	verdict := loss.Judge(manifest.DefaultDeleteLimit(), c)
	if verdict.Hold {
		m.AddedInHold, m.Held = map[string]bool{}, map[string]bool{}
		for _, x := range leaving {
			m.Held[x.Path] = true
		}
		for _, it := range arriving {
			m.AddedInHold[it.Path] = true
		}
		return true
	}
	for _, pairs := range []map[int]int{verdict.Moved, verdict.Replaced} {
		for from, to := range pairs {
			leaving[from].successor = arriving[to]
		}
	}
	m.Losses = append(m.Losses, recentLoss{now, verdict.Lost - c.LostBefore})
	return false
}

// isCorrected reports whether the source has most of the held files again. The files of the wrong source are no loss then.
func (m *guardMemory) isCorrected(kept []loss.File) bool {
	back := 0
	for _, f := range kept {
		if m.Held[string(f.Path)] {
			back++
		}
	}
	return 2*back > len(m.Held)
}

func lossFile(e Entry, content sum) loss.File {
	f := loss.File{Path: manifest.Path(e.Path), Content: loss.Content{Kind: manifest.File}}
	if e.IsLink() {
		f.Content.Kind = manifest.Symlink
	}
	if e.IsFile() && e.Size == 0 {
		f.Content.Digest = manifest.DigestOf(nil)
	} else {
		copy(f.Content.Digest[:], cmp.Or(content, sumOf("\x00"+e.Path))) // unknown content equals no other
	}
	return f
}
