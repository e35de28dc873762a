package saved

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/host/space"
)

// MaxAge is how long a batch is kept.
const MaxAge = 30 * 24 * time.Hour

// Below is the directory in the store of a forced command that has the stores of its subdirectories.
const Below = "below"

// Budget is the space for saved files. The stores that gatesync has made side by side for one user share it.
type Budget struct {
	Free, Stored int64
	total, unit  int64
	batches      []Batch // the oldest first
}

// Budget measures the store and its file system.
func (s Store) Budget() (b Budget) {
	var fs unix.Statfs_t
	if unix.Statfs(string(s), &fs) != nil || fs.Blocks == 0 { // ramfs has no size, and counts as 1 GB
		fs.Blocks, fs.Bavail, fs.Frsize = 1<<30, 1<<30, 1
	}
	b.total, b.Free = int64(fs.Blocks)*int64(fs.Frsize), int64(fs.Bavail)*int64(fs.Frsize)
	if room, err := space.Of(string(s)); err == nil && room.Quota > 0 {
		b.total, b.Free = room.Size, room.Free
	}
	b.unit = 4096
	if fs.Files > 0 && fs.Ffree < fs.Files/20 {
		b.Free = min(b.Free, int64(fs.Ffree)*b.unit)
	} else if fs.Files > 0 {
		b.unit = max(b.unit, b.total/max(int64(fs.Files), 1))
	}
	if filepath.Base(filepath.Dir(string(s))) == Below {
		s = Store(filepath.Dir(filepath.Dir(string(s))))
	}
	above := filepath.Dir(string(s))
	if strings.HasSuffix(above, "/gatesync/targets") || strings.HasPrefix(filepath.Base(above), "gatesync-targets-") {
		b.batches = batchesIn(above)
	} else {
		b.batches = s.batches()
	}
	slices.SortFunc(b.batches, byAge)
	b.Stored = costOf(b.batches)
	return b
}

// Cost returns what a file or a directory counts. That includes its inode's share of the file system, so that inodes last, too.
func (b Budget) Cost(size int64) int64 { return size + b.unit }

// Limit is a tenth of the file system, and at most a quarter of what would be free without saved files once some bytes have arrived.
func (b Budget) Limit(arriving int64) int64 { return min(b.total/10, (b.Free+b.Stored-arriving)/4) }

// EarlierEdits returns the cost of the edits that other runs have saved. No source has those, so files that a copy
// has brought must leave them their room.
func (b Budget) EarlierEdits(run string, now time.Time) (cost int64) {
	for _, batch := range b.batches {
		if batch.Edited && batch.Run != run && !batch.expired(now) {
			cost += batch.Cost
		}
	}
	return cost
}

func (b Batch) expired(now time.Time) bool { return now.Sub(b.time) > MaxAge }

// Trim removes expired batches, and then the oldest until the rest is within a limit. Those of one run stay.
// An edit goes only if the edits alone exceed the limit, and the smallest ones not even then.
func (b Budget) Trim(limit int64, run string, now time.Time) { b.trim(limit, limit, run, now) }

// MakeRoom is Trim before some bytes arrive. Edits give way to them only if they would take more than half of
// the space that remains. Nothing gives way to bytes that would not fit anyway.
func (b Budget) MakeRoom(arriving int64, run string, now time.Time) {
	remains := b.Free + b.Stored - arriving
	if remains < 0 {
		b.Trim(b.Limit(0), run, now)
		return
	}
	b.trim(b.Limit(arriving), min(b.Limit(0), remains/2), run, now)
}

// YieldToQuota is Trim after a quota has refused a write. Its size is unknown, so all files go that a copy has brought.
// The edits go only if there are no such files, which is at the next refusal.
func (b Budget) YieldToQuota(run string, now time.Time) {
	editLimit := int64(0)
	if slices.ContainsFunc(b.batches, func(batch Batch) bool { return !batch.Edited && batch.Run != run }) {
		editLimit = b.Stored
	}
	b.trim(0, editLimit, run, now)
}

func (b Budget) trim(limit, editLimit int64, run string, now time.Time) {
	var edits, brought []Batch
	for _, batch := range b.batches {
		if batch.expired(now) && os.RemoveAll(batch.dir) == nil {
			continue
		}
		if batch.Edited {
			edits = append(edits, batch)
		} else {
			brought = append(brought, batch)
		}
	}

	dropOldest(brought, limit-costOf(edits), run)
	larger, reserved := b.withoutSmallest(edits)
	dropOldest(larger, editLimit-reserved, run)
}

// maxReserve bounds the space in which the smallest edits stay until they expire.
const maxReserve = 4 << 20

// withoutSmallest leaves out the smallest batches, as far as they fit into a hundredth of the file system and maxReserve.
// Dropping those would free next to nothing, and a hotfix is among them. The rest is in the order of age.
func (b Budget) withoutSmallest(edits []Batch) (rest []Batch, reserved int64) {
	rest = slices.SortedFunc(slices.Values(edits), func(x, y Batch) int { return cmp.Or(cmp.Compare(x.Cost, y.Cost), byAge(y, x)) })
	for len(rest) > 0 && reserved+rest[0].Cost <= min(b.total/100, maxReserve) {
		reserved += rest[0].Cost
		rest = rest[1:]
	}
	slices.SortFunc(rest, byAge)
	return rest, reserved
}

func byAge(x, y Batch) int { return x.time.Compare(y.time) }

// dropOldest removes batches from the front until the rest is within a limit. Those of one run stay.
func dropOldest(batches []Batch, limit int64, run string) {
	stored := costOf(batches)
	for _, batch := range batches {
		if stored <= limit {
			return
		}
		if batch.Run != run && os.RemoveAll(batch.dir) == nil {
			stored -= batch.Cost
		}
	}
}

func costOf(batches []Batch) (cost int64) {
	for _, batch := range batches {
		cost += batch.Cost
	}
	return cost
}
