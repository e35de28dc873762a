package target

import (
	"encoding/binary"
	"fmt"

	protobuf "google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/fallback/delta"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// comparison finds the differences between the tree of the source and the sums of a target.
type comparison struct {
	sums    []byte              // of the source, in path order
	lacking map[uint64]struct{} // those of them that the target has not named
	gone    []uint64            // see PushWants
	since   uint64              // sums of the target since the last one that is gone
}

func newComparison(nonce []byte, source *manifest.Manifest) *comparison {
	c := &comparison{sums: make([]byte, 0, sumSize*source.Len()), lacking: make(map[uint64]struct{}, source.Len())}
	for p, n := range source.All {
		sum := sumOf(nonce, p, n.Entry)
		c.sums, c.lacking[sum] = binary.BigEndian.AppendUint64(c.sums, sum), struct{}{}
	}
	return c
}

// take takes the next sums of the target.
func (c *comparison) take(sums []byte) {
	for ; len(sums) >= sumSize; sums = sums[sumSize:] {
		c.since++
		sum := binary.BigEndian.Uint64(sums)
		if _, ok := c.lacking[sum]; ok {
			delete(c.lacking, sum)
		} else {
			c.gone, c.since = append(c.gone, c.since), 0
		}
	}
}

// wants returns the entries of the source that the target lacks.
func (c *comparison) wants(source *manifest.Manifest) []want {
	wants, sums := make([]want, 0, len(c.lacking)), c.sums
	for p, n := range source.All {
		if _, ok := c.lacking[binary.BigEndian.Uint64(sums)]; ok {
			wants = append(wants, want{path: p, entry: n.Entry})
		}
		sums = sums[sumSize:]
	}
	return wants
}

// compare learns what the target has, and adds the sums of the source to those of earlier pushes.
func (x *treePush) compare(earlier *pushedSums) error {
	var c *comparison
	if x.want != nil { // while the target reads its tree
		c = newComparison(earlier.nonce, x.want)
	}
	for {
		m, err := x.nextHave()
		if err != nil || m.GetSame() {
			return err
		}
		if c == nil {
			if err := x.read(); err != nil {
				return err
			}
			c = newComparison(earlier.nonce, x.want)
		}
		c.take(earlier.of(m.GetKnown()))
		c.take(m.GetSums())
		if m.GetEnd() {
			x.wants, x.gone = c.wants(x.want), c.gone
			earlier.add(x.root.Root, c.sums)
			return nil
		}
	}
}

// nextHave reads the next part of the target's list, and reports its progress meanwhile.
func (x *treePush) nextHave() (*pb.PushHave, error) {
	have, progress := &pb.PushHave{}, &pb.PushProgress{}
	for {
		kind, err := x.l.receive(messages{frameHave: have, frameProgress: progress})
		if err != nil || kind == frameHave {
			return have, err
		}
		if kind != frameProgress {
			return nil, fmt.Errorf("%w: a frame of kind %d where a list was expected", ErrProtocol, kind)
		}
		x.progress(Progress{Phase: "look", Done: int64(progress.GetDone())})
	}
}

// sendWants sends the differences.
func (x *treePush) sendWants() error {
	if src := folderOf(x.src); src != nil {
		if old := src.oldVersions(); len(old) > 0 {
			if err := x.l.write(frameHeartbeat, old); err != nil {
				return err
			}
		}
	}
	m, size := &pb.PushWants{}, 0
	piece := func(added int) error {
		if size += added; size < pieceSize {
			return nil
		}
		err := x.writeWants(m)
		m, size = &pb.PushWants{}, 0
		return err
	}
	for _, g := range x.gone {
		m.Gone = append(m.Gone, g)
		if err := piece(4); err != nil {
			return err
		}
	}
	for _, l := range x.skipped {
		if l.Path.Unfit() != "" {
			continue // no target can have it
		}
		m.Skip = append(m.Skip, []byte(l.Path))
		if err := piece(len(l.Path) + 4); err != nil {
			return err
		}
	}
	for _, w := range x.wants {
		m.Wants = append(m.Wants, &pb.PushWant{Path: []byte(w.path), Entry: proto.FromEntry(w.entry)})
		if err := piece(len(w.path) + 80); err != nil {
			return err
		}
	}
	m.End = true
	if err := x.writeWants(m); err != nil {
		return err
	}
	return x.l.flush()
}

// minPackedWants is the size from which a list is worth compressing.
const minPackedWants = 1 << 10

// writeWants queues a part of the differences.
func (x *treePush) writeWants(m *pb.PushWants) error {
	plain, err := protobuf.Marshal(m)
	if err != nil {
		return err
	}
	if len(plain) < minPackedWants || len(plain) > delta.SmallLimit {
		return x.l.write(frameWants, plain)
	}
	packed, err := x.codec.Pack(plain)
	if err != nil {
		return err
	}
	return x.l.writeMsg(frameWants, &pb.PushWants{Packed: packed, Size: uint32(len(plain))})
}
