package blocks

import (
	"errors"
	"io"
	"sync"

	"github.com/gatesync/gatesync/fallback/delta"
)

const (
	// segment is how much is read at a time.
	segment = 1 << 20
	// lookaheadBlocks is how many of the next old blocks are tried after a difference. Most edits
	// replace bytes, and then the blocks behind them are where they were.
	lookaheadBlocks = 8
	// maxUnmatchedBytes ends the search for old blocks when so many new bytes have come in a row. The
	// search is slow, and the two versions probably have little in common.
	maxUnmatchedBytes = 64 << 20
)

// Copy is a part of the new version that is also in the old one.
type Copy struct{ New, Old, Length int64 }

// Scan reads new content of length bytes. It returns the list of its blocks, and the parts
// that are in the old version, in their order. old can be nil. also is called for all content,
// at the same time as the comparison. found is false if there is no old version, or if it is
// too different.
func Scan(r io.Reader, length int64, old *List, also func([]byte)) (list *List, copies []Copy, found bool, err error) {
	size := sizeFor(length)
	s := &scan{list: &List{size: size, blocks: make([]block, 0, length/int64(size)+1)}}
	if copies, found, err = s.run(r, length, old, also); err != nil {
		return nil, nil, false, err
	}
	return s.list, copies, found, nil
}

// run does the work of Scan.
func (s *scan) run(r io.Reader, length int64, old *List, also func([]byte)) (copies []Copy, found bool, err error) {
	size := sizeFor(length)
	plain := func(b []byte) int { return min(size, len(b)) }
	s.cut = plain
	need := max(size, 64<<10) + size // for a block, or for a long header
	if old != nil && len(old.blocks) > 0 {
		s.match = newMatcher(old)
		need = max(need, (lookaheadBlocks+2)*old.size)
	}
	buf := make([]byte, need+segment)
	have := 0 // bytes in buf
	for left := length; ; {
		n := int(min(int64(len(buf)-have), left))
		if _, err := io.ReadFull(r, buf[have:have+n]); err != nil {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return nil, false, err
		}
		fresh := buf[have : have+n]
		have, left = have+n, left-int64(n)
		var beside sync.WaitGroup
		beside.Go(func() { also(fresh) })
		if s.at == 0 && s.off == 0 && delta.BeginsZip(buf[:have]) {
			s.cut = delta.NewZipCutter(size/4, size, plain).Cut
		}
		used := s.advance(buf[:have], need, left == 0)
		beside.Wait()
		if left == 0 {
			break
		}
		have = copy(buf, buf[used:have])
	}
	if s.match == nil || s.match.lost {
		return nil, false, nil
	}
	return s.match.copies, true, nil
}

// scan is one call of Scan.
type scan struct {
	cut   func([]byte) int // returns the length of the next block
	list  *List            // nil: the blocks of the new version are not wanted
	match *matcher         // nil: there is no old version
	off   int64            // of the buffer in the new version
	at    int              // where the next new block begins in the buffer
}

// advance handles a buffer, except for the last need bytes if more will follow. It returns how
// much of the buffer is not needed any more.
func (s *scan) advance(b []byte, need int, last bool) (used int) {
	end := len(b)
	if !last {
		end -= need
	}
	if s.list == nil {
		s.at = end
	}
	for s.at < end {
		n := s.cut(b[s.at:])
		s.list.blocks = append(s.list.blocks, newBlock(b[s.at:s.at+n]))
		s.at += n
	}
	used = s.at
	if s.match != nil && !s.match.lost {
		s.match.advance(b, s.off, end)
		used = min(used, s.match.at)
		s.match.at -= used
	}
	s.at -= used
	s.off += int64(used)
	return used
}

// matcher finds old blocks in the new version.
type matcher struct {
	old    *List
	starts []int64 // of the old blocks
	roller *roller
	// seen has a bit for the low bits of each rolling sum, and first the first block of a sum.
	// Only blocks of the usual size are in them.
	seen  []uint64
	first map[uint32]int

	next   int   // the old block that should come next
	at     int   // where that is in the buffer
	since  int64 // the end of the last copy
	copies []Copy
	lost   bool
}

// seenBits is the size of matcher.seen.
const seenBits = 1 << 21

func newMatcher(old *List) *matcher {
	m := &matcher{old: old, starts: make([]int64, len(old.blocks)+1)}
	for i, k := range old.blocks {
		m.starts[i+1] = m.starts[i] + int64(k.length)
	}
	return m
}

// index prepares the search. Many files never need it.
func (m *matcher) index() {
	m.roller, m.seen, m.first = newRoller(m.old.size), make([]uint64, seenBits/64), make(map[uint32]int, len(m.old.blocks))
	for i, k := range m.old.blocks {
		if _, ok := m.first[k.rolling]; ok || int(k.length) < m.old.size {
			continue
		}
		m.first[k.rolling] = i
		m.seen[k.rolling%seenBits/64] |= 1 << (k.rolling % 64)
	}
}

// advance compares a buffer up to end. off is the position of the buffer in the new version.
func (m *matcher) advance(b []byte, off int64, end int) {
	for m.at < end {
		if m.follows(b, off) {
			continue
		}
		if m.lost = off+int64(m.at)-m.since > maxUnmatchedBytes; m.lost {
			return
		}
		m.search(b, end)
	}
}

// follows looks for one of the next old blocks where it would be if only bytes were replaced.
func (m *matcher) follows(b []byte, off int64) bool {
	at := m.at
	for i := m.next; i < len(m.old.blocks) && i <= m.next+lookaheadBlocks; i++ {
		k := m.old.blocks[i]
		if at+int(k.length) > len(b) {
			return false
		}
		if k.probably(b[at : at+int(k.length)]) {
			m.copy(i, off+int64(at))
			m.next, m.at = i+1, at+int(k.length)
			return true
		}
		at += int(k.length)
	}
	return false
}

// copy notes an old block, and joins it with the copy before if it continues that.
func (m *matcher) copy(i int, at int64) {
	c := Copy{New: at, Old: m.starts[i], Length: int64(m.old.blocks[i].length)}
	m.since = c.New + c.Length
	if n := len(m.copies); n > 0 {
		if p := &m.copies[n-1]; p.New+p.Length == c.New && p.Old+p.Length == c.Old {
			p.Length += c.Length
			return
		}
	}
	m.copies = append(m.copies, c)
}

// search moves on to the next place with an old block, or to end. follows then finds the block.
func (m *matcher) search(b []byte, end int) {
	if m.roller == nil {
		m.index()
	}
	size := m.old.size
	if m.at+size > len(b) {
		m.at = end
		return
	}
	crc := newBlock(b[m.at : m.at+size]).rolling
	for at := m.at; ; at++ {
		if m.seen[crc%seenBits/64]&(1<<(crc%64)) != 0 {
			if i, ok := m.first[crc]; ok && m.old.blocks[i].is(b[at:at+size]) {
				m.next, m.at = i, at
				return
			}
		}
		if at+1 >= end || at+size >= len(b) {
			m.at = end
			return
		}
		crc = m.roller.next(crc, b[at], b[at+size])
	}
}
