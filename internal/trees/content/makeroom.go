package content

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

const (
	// restless is how long content is left alone after it was stored or asked for. A
	// proposal with it can be under way, and this node may have given a receipt.
	minEvictionAge = 10 * time.Second
	// evictionInterval is the shortest pause after an attempt that has not freed enough, and
	// roomShare bounds how much of the time all attempts take.
	evictionInterval = 2 * time.Second
	roomShare        = 20
)

// oldVersion is content that only the history has.
type oldVersion struct {
	blob     manifest.BlobRef
	replaced manifest.Revision // by which it was replaced or deleted
}

// makeRoom drops old versions of files until the disk has space for new ones. It reports
// whether it has to be called again.
func (j *Cleanup) makeRoom(ctx context.Context) (again bool, err error) {
	j.Blobs.diskFull.Store(false)
	short, err := j.Blobs.Shortage()
	if err != nil || short.Large == 0 {
		return false, err
	}
	if !j.Log.CaughtUp() || !j.Trees.Complete() {
		return true, nil
	}
	dropped, left, err := j.dropFor(short)
	if err != nil || dropped == 0 {
		j.Blobs.diskFull.Store(err == nil && !left)
		return left, err
	}
	if err := j.collect(ctx); err != nil {
		return true, err
	}
	short, err = j.Blobs.Shortage()
	return short.Usual > 0, err
}

// dropFor drops old versions because of a shortage, and returns how many. The next
// collection removes them. left is set if there are others that are in use at the moment.
func (j *Cleanup) dropFor(short blob.Shortage) (dropped int, left bool, err error) {
	past, err := j.past()
	if err != nil {
		return 0, true, err
	}
	var here []oldVersion
	for d, v := range past {
		switch {
		case j.Blobs.Dropped.Has(d):
		case !j.Blobs.Store.Has(d):
			j.Blobs.Dropped.add(v.blob) // there is no space to fetch it
		case j.Blobs.usedWithin(d, minEvictionAge):
			left = true
		default:
			here = append(here, v)
		}
	}
	chosen := choose(here, j.Log.Revision(), short)
	var size int64
	for _, v := range chosen {
		j.Blobs.drop(v.blob)
		size += v.blob.Size
	}
	if err := j.Blobs.Dropped.save(); err != nil {
		j.Logger.Warn("cannot store which old versions were dropped", "err", err)
	}
	if len(chosen) > 0 {
		const message = "the disk or the quota is nearly full, so old versions of files are dropped from the history on this node; " +
			"free some space"
		j.Logger.Warn(message, "versions", len(chosen), "size", config.Size(size).Rounded())
	}
	return len(chosen), left, nil
}

// choose picks old versions until their size covers the missing space. Age times size
// decides the order. If all of them together are too little for another large file, none is
// dropped for it.
func choose(here []oldVersion, newest manifest.Revision, short blob.Shortage) []oldVersion {
	all := lists.Sum(here, func(v oldVersion) int64 { return v.blob.Size })
	want := short.Large
	if all < want {
		want = short.Usual
	}
	weight := func(v oldVersion) float64 { return float64(newest-v.replaced+1) * float64(v.blob.Size) }
	slices.SortFunc(here, func(a, b oldVersion) int {
		return cmp.Or(cmp.Compare(weight(b), weight(a)), cmp.Compare(a.replaced, b.replaced))
	})
	n := 0
	for ; n < len(here) && want > 0; n++ {
		want -= here[n].blob.Size
	}
	return here[:n]
}

// past returns the content that only the history has.
func (j *Cleanup) past() (map[manifest.Digest]oldVersion, error) {
	needed := map[manifest.Digest]struct{}{}
	err := j.needed(func(ref manifest.BlobRef, _ referrer) { needed[ref.Digest] = struct{}{} })
	past := map[manifest.Digest]oldVersion{}
	for c := range allCommits(j.Log) { // the newest first
		for _, ch := range c.Changes {
			for _, e := range []manifest.Entry{ch.New, ch.Old.Entry} {
				_, still := needed[e.Digest]
				if _, known := past[e.Digest]; e.HasContent() && !still && !known {
					past[e.Digest] = oldVersion{blob: e.Blob(), replaced: c.Revision}
				}
			}
		}
	}
	return past, err
}
