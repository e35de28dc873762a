package content

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// RepairAgain is the pause before Repair tries again to find lost content.
const RepairAgain = time.Minute

// Repair replaces content that the blob store lost to a damaged disk. It fetches the
// content from other members, or reads it from this node's own trees. The store has given
// receipts for it, so Repair does not wait until the content is needed.
//
// A damaged store does not know what it held. So Repair looks for everything that the
// cluster needs and the store lacks. It works only after damage. Other missing content is
// fetched by the Keeper, and neither fetches what the other already fetches.
//
// Run works on one goroutine. Lost and BroughtBack are safe for concurrent use.
type Repair struct {
	Cleanup *Cleanup
	Blobs   *Store
	Trees   *trees.Set
	Current func(context.Context) error // waits until this node knows what is committed
	Fetch   func(context.Context, []manifest.BlobRef, manifest.Bases, func(manifest.Digest, error)) error
	Coming  func(manifest.Digest) bool // the keeper or a tree fetches it right now
	Again   time.Duration
	Logger  *slog.Logger

	mended atomic.Uint64 // blobs that were brought back

	missing atomic.Pointer[[]LostBlob]
}

func (m *Repair) Run(ctx context.Context) error {
	var again <-chan time.Time
	for pulse.Idle(ctx); await.Next(ctx, m.Blobs.Hurt(), again); pulse.Idle(ctx) {
		if err := m.Blobs.Repair(); err != nil {
			m.Logger.Warn("the damaged blob store cannot be repaired yet", "err", err)
			again = time.After(m.Again)
		}
		if m.Current(ctx) != nil {
			return nil
		}
		pulse.Busy(ctx, pulse.Long)
		left, err := m.repair(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			m.Logger.Warn("cannot look for lost content now", "err", err)
		}
		if err != nil || left {
			again = time.After(m.Again)
		}
	}
	return nil
}

// repair fetches missing content and reports whether any is still missing.
func (m *Repair) repair(ctx context.Context) (left bool, err error) {
	wanted, err := m.lacking()
	if err != nil {
		return true, err
	}
	if len(wanted) > 0 {
		refs := make([]manifest.BlobRef, 0, len(wanted))
		for d, w := range wanted {
			if !m.Coming(d) {
				refs = append(refs, w.blob)
			}
		}
		m.Logger.Warn("content is missing in the damaged blob store; it is fetched again", "blobs", len(refs))
		if err := m.Fetch(ctx, refs, nil, nil); err != nil {
			m.Logger.Info("not all of it is on other members", "err", err)
		}
		m.fromTrees(ctx, wanted)
		if err := m.Blobs.Flush(); err != nil {
			return true, err
		}
	}
	var lost []LostBlob
	brought := 0
	for d, w := range wanted {
		switch {
		case m.Blobs.Has(d):
			brought++
		case m.Coming(d):
			left = true // for the next time
		default:
			lost = append(lost, w.lost())
		}
	}
	slices.SortFunc(lost, func(a, b LostBlob) int { return strings.Compare(a.Digest, b.Digest) })
	m.reportLost(lost)
	if len(wanted) > 0 {
		m.mended.Add(uint64(brought))
		m.Logger.Info("repaired the blob store", "brought_back", brought, "lost", len(lost))
	}
	return left || len(lost) > 0, nil
}

// lacking returns the content that something refers to and the store does not have.
func (m *Repair) lacking() (map[manifest.Digest]*blobUsers, error) {
	wanted := map[manifest.Digest]*blobUsers{}
	err := m.Cleanup.eachUsedBlob(func(ref manifest.BlobRef, at referrer) {
		if w, ok := wanted[ref.Digest]; ok {
			w.where = append(w.where, at.String())
		} else if !m.Blobs.Store.Has(ref.Digest) {
			wanted[ref.Digest] = &blobUsers{blob: ref, where: []string{at.String()}}
		}
	})
	return wanted, err
}

// fromTrees reads content that no other member has from the files of this node's trees.
func (m *Repair) fromTrees(ctx context.Context, wanted map[manifest.Digest]*blobUsers) {
	for _, t := range m.Trees.All() {
		anc, err := t.Syncer.Ancestor(ctx)
		if err != nil {
			return
		}
		anc.All(func(p manifest.Path, a loop.Ancestor) bool {
			if _, ok := wanted[a.Entry.Digest]; !ok || m.Blobs.Store.Has(a.Entry.Digest) {
				return ctx.Err() == nil
			}
			if err := t.Syncer.Worktree().Capture(ctx, p); err != nil {
				m.Logger.Debug("cannot take lost content from the tree", "path", p, "err", err)
			}
			return ctx.Err() == nil
		})
	}
}

// reportLost saves the lost blobs for the status, and logs those that are newly lost.
func (m *Repair) reportLost(lost []LostBlob) {
	for _, l := range lost {
		if !slices.ContainsFunc(m.Lost(), func(was LostBlob) bool { return was.Digest == l.Digest }) {
			m.Logger.Error("content is lost on this node, and no member that can be reached has it", "blob", l.Digest, "stands_for", l.Where)
		}
	}
	m.missing.Store(&lost)
}

// BroughtBack returns how many blobs were repaired since the start.
func (m *Repair) BroughtBack() uint64 { return m.mended.Load() }

func (m *Repair) Lost() []LostBlob {
	return *cmp.Or(m.missing.Load(), new([]LostBlob))
}

// blobUsers is a blob with the paths that need it.
type blobUsers struct {
	blob  manifest.BlobRef
	where []string
}

// maxLostBlobs bounds how many paths the status names for one lost blob.
const maxLostBlobs = 10

func (s *blobUsers) lost() LostBlob {
	slices.Sort(s.where)
	where := slices.Compact(s.where)
	if more := len(where) - maxLostBlobs; more > 0 {
		where = append(where[:maxLostBlobs:maxLostBlobs], fmt.Sprintf("and %d more", more))
	}
	return LostBlob{Digest: s.blob.Digest.String(), Size: s.blob.Size, Where: where}
}

// LostBlob is content that no reachable member has, with the paths that need it.
type LostBlob struct {
	Digest string   `json:"digest"`
	Size   int64    `json:"size"`
	Where  []string `json:"where"`
}
