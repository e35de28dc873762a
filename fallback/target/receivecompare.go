package target

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// sendList reads the tree and tells the source what is in it.
func (x *treeReceiver) sendList(ctx context.Context, m *pb.PushTree) error {
	seen, last := uint64(0), time.Now()
	x.disk = make([]worktree.Surveyed, 0, x.t.Known()+x.t.Known()/8)
	x.listed = make([]int, 0, cap(x.disk))
	root := manifest.NewRootHasher()
	err := x.t.Survey(ctx, func(v worktree.Surveyed) error {
		if seen++; time.Since(last) > time.Second {
			last = time.Now()
			if err := x.l.send(frameProgress, &pb.PushProgress{Phase: "look", Done: seen}); err != nil {
				return err
			}
		}
		if v.Result == loop.Seen {
			root.Add(v.Path, v.Entry)
			x.listed = append(x.listed, len(x.disk))
		}
		x.disk = append(x.disk, v)
		return nil
	})
	if err != nil {
		return fmt.Errorf("look at %s: %w", x.tree.Path, err)
	}
	x.root = root.Digest()
	if err = x.readSourceState(m); err == nil && m.GetChanged() {
		err = x.readSourceState(m) // its root digest follows
	}
	if err != nil {
		return err
	}
	if string(x.root[:]) == string(m.GetRootDigest()) {
		return x.l.send(frameHave, &pb.PushHave{Same: true, End: true})
	}
	if slices.ContainsFunc(m.GetKnown(), func(root []byte) bool { return bytes.Equal(root, x.root[:]) }) {
		return x.l.send(frameHave, &pb.PushHave{Known: x.root[:], End: true})
	}
	var sums []byte
	for i, at := range x.listed {
		sums = binary.BigEndian.AppendUint64(sums, sumOf(m.GetNonce(), x.disk[at].Path, x.disk[at].Entry))
		if len(sums) >= pieceSize && i+1 < len(x.listed) {
			if err := x.l.writeMsg(frameHave, &pb.PushHave{Sums: sums}); err != nil {
				return err
			}
			sums = nil
		}
	}
	return x.l.send(frameHave, &pb.PushHave{Sums: sums, End: true})
}

// readSourceState waits for the next message of a source that was still reading. That has its root
// digest, or says that it has changed.
func (x *treeReceiver) readSourceState(m *pb.PushTree) error {
	if len(m.GetRootDigest()) > 0 {
		return nil
	}
	if err := x.l.expect(frameTree, m); err != nil {
		return err
	}
	if m.GetName() != x.tree.Name {
		return fmt.Errorf("%w: tree %q after tree %q", ErrProtocol, m.GetName(), x.tree.Name)
	}
	return nil
}

// readWants reads the differences: entries to delete, to create and to change, and
// paths to leave alone.
func (x *treeReceiver) readWants() error {
	place := -1
	for {
		m, err := x.nextWants()
		if err != nil {
			return err
		}
		for _, g := range m.GetGone() {
			if place += int(g); g > uint64(len(x.listed)) || place < 0 || place >= len(x.listed) {
				return fmt.Errorf("%w: an entry that was not listed", ErrProtocol)
			}
			x.gone[x.disk[x.listed[place]].Path] = true
		}
		for _, pw := range m.GetWants() {
			w, err := x.checkWant(pw)
			if err != nil {
				return err
			}
			x.wants = append(x.wants, w)
		}
		for _, b := range m.GetSkip() {
			p, err := manifest.ParsePath(string(b))
			if err != nil || len(x.skip) >= maxEntries {
				return fmt.Errorf("%w: a path to leave alone: %w", ErrProtocol, err)
			}
			x.skip[p] = true
		}
		if m.GetEnd() {
			return nil
		}
	}
}

// nextWants reads a part of the differences.
func (x *treeReceiver) nextWants() (*pb.PushWants, error) {
	m := &pb.PushWants{}
	if err := x.l.expect(frameWants, m); err != nil || len(m.GetPacked()) == 0 {
		return m, err
	}
	plain, err := x.r.codec.Unpack(m.GetPacked(), int(m.GetSize()))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	return m, parse(plain, m)
}

// checkWant checks one entry from the source.
func (x *treeReceiver) checkWant(m *pb.PushWant) (w want, err error) {
	if len(x.wants) >= maxEntries {
		return w, fmt.Errorf("%w: more than %d entries", ErrProtocol, maxEntries)
	}
	if w.path, err = manifest.ParsePath(string(m.GetPath())); err != nil {
		return w, fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	if n := len(x.wants); n > 0 && manifest.Compare(x.wants[n-1].path, w.path) >= 0 {
		return w, fmt.Errorf("%w: %q is not in path order", ErrProtocol, w.path)
	}
	if w.entry, err = proto.ToEntry(m.GetEntry()); err != nil {
		return w, fmt.Errorf("%w: %q: %w", ErrProtocol, w.path, err)
	}
	if w.entry.Absent() {
		return w, fmt.Errorf("%w: %q: an entry without a kind", ErrProtocol, w.path)
	}
	fit, err := x.t.Fit(w.path, w.entry)
	fit.MTime = w.entry.MTime
	switch {
	case errors.As(err, new(*worktree.UnfitError)):
		w.unfit = err.Error()
	case err != nil:
		return w, err
	case !fit.Same(w.entry) && w.entry.Mode == 0:
		w.unfit = whyNoMode
	case !fit.Same(w.entry):
		w.unfit = "this tree cannot have it as it is; is the same version of gatesync on both ends?"
	}
	return w, nil
}

// checkRootDigest makes sure that both ends mean the same tree. Two entries may have
// had the same short sum by chance.
func (x *treeReceiver) checkRootDigest(m *pb.PushTree) error {
	x.report.Unchanged = uint64(len(x.listed))
	if len(x.gone)+len(x.wants) == 0 && string(x.root[:]) == string(m.GetRootDigest()) {
		return nil
	}
	if root := x.wantedRoot(); string(root[:]) != string(m.GetRootDigest()) {
		return fmt.Errorf("%w: the trees still differ after the comparison; push again", ErrProtocol)
	}
	maps.DeleteFunc(x.gone, func(p manifest.Path, _ bool) bool { return manifest.AtOrUnderAny(p, x.skip) })
	x.report.Unchanged = uint64(len(x.listed) - len(x.gone))
	for _, w := range x.wants {
		delete(x.gone, w.path) // it is not deleted but changed
	}
	return nil
}

// wantedRoot returns the root digest of the tree without the entries that are gone, and with the
// wanted ones.
func (x *treeReceiver) wantedRoot() manifest.Digest {
	root, wants := manifest.NewRootHasher(), x.wants
	for _, at := range x.listed {
		v := &x.disk[at]
		stays := !x.gone[v.Path]
		for ; len(wants) > 0 && manifest.Compare(wants[0].path, v.Path) <= 0; wants = wants[1:] {
			root.Add(wants[0].path, wants[0].entry)
			stays = stays && wants[0].path != v.Path
		}
		if stays {
			root.Add(v.Path, v.Entry)
		}
	}
	for _, w := range wants {
		root.Add(w.path, w.entry)
	}
	return root.Digest()
}

// keepModes gives each want the mode of the entry that it replaces, and drops those that differ in nothing else.
func (x *treeReceiver) keepModes() {
	for i := range x.wants {
		w := &x.wants[i]
		v := surveyedAt(x.disk, w.path)
		if v == nil || v.Result != loop.Seen || v.Entry.Kind != w.entry.Kind || v.Entry.Mode == w.entry.Mode {
			continue
		}
		w.entry.Mode, x.otherModes = v.Entry.Mode, true
		if w.met = w.entry.Same(v.Entry); w.met {
			x.report.Unchanged++
		}
	}
}
