package content

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"maps"
	"os"
	"slices"
	"sort"
	"time"

	"github.com/gatesync/gatesync/internal/base/atomicfile"
)

// This file hands the memory of recent blobs from one run to the next. A run of a few seconds may give
// a receipt for content whose commit comes after the next run has cleaned up.

// recentFile is recent.bin. It exists only while the store is closed, so a crash leaves none that is out of date.
type recentFile struct {
	closed           time.Time
	complete         bool // no run has crashed since the last cleanup
	touched, earlier prefixList
}

// recentHead begins the file. The two lists follow it, and then a checksum, because the file is not flushed.
type recentHead struct {
	Closed           int64 // in Unix nanoseconds
	Complete         bool
	Touched, Earlier uint32 // their lengths in bytes
}

func (f recentFile) encode() []byte {
	head := recentHead{Closed: f.closed.UnixNano(), Complete: f.complete, Touched: uint32(len(f.touched)), Earlier: uint32(len(f.earlier))}
	encoded, _ := binary.Append(nil, binary.BigEndian, head) // it fails only for a type without a fixed size
	return withChecksum(slices.Concat(encoded, f.touched, f.earlier))
}

func withChecksum(content []byte) []byte {
	return binary.BigEndian.AppendUint32(content, crc32.ChecksumIEEE(content))
}

func cutChecksum(stored []byte) (content []byte, isRight bool) {
	if len(stored) < crc32.Size {
		return nil, false
	}
	content = stored[:len(stored)-crc32.Size]
	return content, crc32.ChecksumIEEE(content) == binary.BigEndian.Uint32(stored[len(content):])
}

func decodeRecentFile(stored []byte) (f recentFile, isWhole bool) {
	content, isRight := cutChecksum(stored)
	if !isRight {
		return recentFile{}, false
	}

	var head recentHead
	headSize, err := binary.Decode(content, binary.BigEndian, &head)
	lists := content[headSize:]
	if err != nil || int64(len(lists)) != int64(head.Touched)+int64(head.Earlier) {
		return recentFile{}, false
	}

	f = recentFile{closed: time.Unix(0, head.Closed), complete: head.Complete}
	f.touched, f.earlier = lists[:head.Touched], lists[head.Touched:]
	return f, true
}

// prefixList is a sorted set in its stored form, with four bytes for each prefix. A large one costs a start next to nothing.
type prefixList []byte

const prefixSize = 4

func (l prefixList) count() int { return len(l) / prefixSize }

func (l prefixList) at(i int) digestPrefix {
	return digestPrefix(binary.BigEndian.Uint32(l[i*prefixSize:]))
}

func (l prefixList) has(prefix digestPrefix) bool {
	_, found := sort.Find(l.count(), func(i int) int { return cmp.Compare(prefix, l.at(i)) })
	return found
}

// with returns the union with the keys of a map.
func (l prefixList) with(more map[digestPrefix]uint32) (union prefixList) {
	if len(more) == 0 {
		return l
	}

	all := slices.Collect(maps.Keys(more))
	for i := range l.count() {
		all = append(all, l.at(i))
	}
	slices.Sort(all)

	for _, prefix := range slices.Compact(all) {
		union = binary.BigEndian.AppendUint32(union, uint32(prefix))
	}
	return union
}

// inherit takes the memory of the last run out of a file.
func (b *Store) inherit(path string) {
	b.recentPath = path

	stored, err := os.ReadFile(path)
	last, isWhole := decodeRecentFile(stored)
	if err != nil || atomicfile.Remove(path) != nil || !isWhole {
		b.hasGap = true
		return
	}

	if time.Since(last.closed) >= cleanupInterval { // as long as a daemon keeps such content
		return
	}

	b.hasGap = !last.complete
	b.inheritedTouched, b.inheritedEarlier = last.touched, last.earlier
}

// knowsRecent reports whether the memory reaches back far enough for a cleanup.
func (b *Store) knowsRecent() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return !b.hasGap || time.Since(b.opened) >= cleanupInterval
}

// Close closes the store, and leaves its memory to the next run.
func (b *Store) Close() error {
	err := b.Store.Close()

	b.mu.Lock()
	defer b.mu.Unlock()
	if b.recentPath == "" {
		return err
	}
	memory := recentFile{
		closed: time.Now(), complete: !b.hasGap,
		touched: b.inheritedTouched.with(b.touched), earlier: b.inheritedEarlier.with(b.earlier),
	}
	_ = os.WriteFile(b.recentPath, memory.encode(), 0o600) // a missing or torn file only delays the next cleanup
	b.recentPath = ""
	return err
}
