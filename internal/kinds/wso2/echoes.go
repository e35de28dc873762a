package wso2

import (
	"cmp"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
	"github.com/gatesync/gatesync/manifest"
)

// echoMargin is how long another node may need to hear of an offer, and its gateway to load the file.
const echoMargin = 5 * time.Second

// echo is the time after an offer in which the other gateways of a shared directory load the file again.
// That would undo a save which they have not written yet, so the change does not count as done before.
type echo struct {
	paths       []manifest.Path
	open, until time.Time
}

type echoes []echo

// note records the offer of some files. open is Report.Open before it.
func (e *echoes) note(paths []manifest.Path, now, open time.Time, timers carbon.Timers) {
	*e = append(*e, echo{paths: paths, open: cmp.Or(open, now), until: now.Add(timers.Poll + timers.Pause + echoMargin)})
}

func (e *echoes) expire(now time.Time) {
	*e = slices.DeleteFunc(*e, func(one echo) bool { return now.After(one.until) })
}

// addTo keeps the offered changes open in a report, and names their files.
func (e *echoes) addTo(r artifact.Report) artifact.Report {
	for _, one := range slices.Backward(*e) {
		r.Offered = append(r.Offered, one.paths...)
		r.Open = lists.Earliest(cmp.Or(r.Open, one.open), one.open)
		r.Awaited = lists.Earliest(cmp.Or(r.Awaited, one.open), one.open)
	}
	if len(*e) > 0 && r.Pending == 0 {
		why := "the other gateways on this directory have yet to load an offered file again"
		r.Items = append([]artifact.Item{{State: artifact.Pending, Why: why}}, r.Items...)
	}
	return r
}

// openOffersOfMates opens the files that the other nodes of a shared directory have offered. NFS then asks its server for their times.
// It may otherwise show this machine's gateway the old time for a minute, so that the gateway loads the file after the echo.
func (f *follower) openOffersOfMates() {
	var offered []manifest.Path
	for _, said := range f.mates {
		if said != nil {
			offered = append(offered, said.Offered...)
		}
	}
	offered = slices.DeleteFunc(offered, func(p manifest.Path) bool { return f.ledger.VersionOf(p).Gone() })
	if len(offered) == 0 {
		return
	}

	_ = f.tree.Use(func(root vfs.FS) error { // the step reports a tree that cannot be read
		for _, p := range offered {
			if file, err := root.Open(p); err == nil {
				_ = file.Close() // nothing was written
			}
		}
		return nil
	})
}
