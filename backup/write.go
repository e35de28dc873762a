package backup

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/internal/base/pieces"
	"github.com/gatesync/gatesync/internal/base/work"
	"github.com/gatesync/gatesync/internal/store/records"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// Format is the newest format that Write writes and Read reads.
const Format = 1

// chunkSize is the largest number of content bytes in one record.
const chunkSize = 64 << 10

// Blobs provides the content. *blob.Store implements it.
type Blobs interface {
	Has(manifest.Digest) bool
	Open(manifest.Digest) (*blob.Reader, error)
}

// Summary describes a backup.
type Summary struct {
	Cluster     string `json:"cluster"`
	Revision    uint64 `json:"revision"`
	Incarnation uint64 `json:"incarnation"`
	Node        string `json:"node"` // the node that wrote it
	Version     string `json:"version"`
	TimeNS      int64  `json:"time_ns"`
	Blobs       uint64 `json:"blobs"`
	Bytes       uint64 `json:"bytes"`   // of them
	Lacking     int    `json:"lacking"` // blobs of the history that the writing node lacked
}

// LackError reports that the content of an existing path is missing.
type LackError struct {
	Tree, Path string // the first
	Count      int
}

func (e *LackError) Error() string {
	return fmt.Sprintf("the content of %d paths is not here (the first: %s of tree %s)", e.Count, e.Path, e.Tree)
}

// Write writes a state and its content. by holds the node, version, time and rules for the header.
func Write(ctx context.Context, out io.Writer, by *pb.BackupHeader, frozen *machine.Frozen, blobs Blobs) (s Summary, err error) {
	m := frozen.Machine()
	all, err := wanted(m, blobs)
	if err != nil {
		return s, err
	}
	id, _, _ := m.Cluster()
	h := &pb.BackupHeader{
		Format: Format, ClusterId: id, Revision: uint64(frozen.Revision()), Incarnation: uint64(m.Incarnation()),
		TimeNs: by.GetTimeNs(), Node: by.GetNode(), Version: by.GetVersion(), Rules: by.GetRules(),
	}
	w := records.NewWriter(out, 1<<18)                                  // after the first error it writes nothing more
	_ = w.Put(&pb.BackupRecord{Of: &pb.BackupRecord_Header{Header: h}}) // Finish returns the error
	snapshot := bufio.NewWriterSize(pieces.Writer{Size: chunkSize, Send: func(b []byte) error {
		return w.Put(&pb.BackupRecord{Of: &pb.BackupRecord_Snapshot{Snapshot: bytes.Clone(b)}})
	}}, chunkSize)
	if _, err := frozen.WriteTo(snapshot); err != nil {
		return s, err
	}
	if err := snapshot.Flush(); err != nil {
		return s, err
	}
	t := &pb.BackupTrailer{}
	for _, ref := range all {
		work.Plan(ctx, work.Amount{Items: 1, Bytes: uint64(ref.Size)})
	}
	buffer := make([]byte, chunkSize)
	for _, ref := range all {
		work.Did(ctx, work.Amount{Items: 1, Bytes: uint64(ref.Size)})
		if err := ctx.Err(); err != nil {
			return s, err
		}
		if !blobs.Has(ref.Digest) { // only the history needs it, see wanted
			t.Lacking = append(t.Lacking, &pb.BlobInfo{Digest: ref.Digest[:], Size: ref.Size})
			continue
		}
		if err := writeBlob(w, ref, blobs, buffer); err != nil {
			return s, fmt.Errorf("content %s: %w", ref.Digest.Short(), err)
		}
		t.Blobs++
		t.Bytes += uint64(ref.Size)
	}
	n, digest := w.Sum()
	t.Records, t.Digest = n, digest[:]
	_ = w.Put(&pb.BackupRecord{Of: &pb.BackupRecord_Trailer{Trailer: t}}) // Finish returns the error
	_, err = w.Finish()
	return summary(h, t), err
}

// Unconfirmed describes the revision of a state for a warning that the cluster may have newer ones.
func Unconfirmed(frozen *machine.Frozen) *pb.UnconfirmedRevision {
	u := &pb.UnconfirmedRevision{Revision: uint64(frozen.Revision())}
	if newest := frozen.Machine().History("", frozen.Revision(), 1); len(newest) > 0 {
		u.TimeNs = newest[0].Time
	}
	return u
}

func summary(h *pb.BackupHeader, t *pb.BackupTrailer) Summary {
	return Summary{
		Cluster: h.GetClusterId(), Revision: h.GetRevision(), Incarnation: incarnationOf(h).Number(), Node: h.GetNode(), Version: h.GetVersion(),
		TimeNS: h.GetTimeNs(), Blobs: t.GetBlobs(), Bytes: t.GetBytes(), Lacking: len(t.GetLacking()),
	}
}

// wanted lists the content of all present paths, which must not be missing, and then the content of the
// retained history.
func wanted(m *machine.Machine, blobs Blobs) (all []manifest.BlobRef, err error) {
	seen := map[manifest.Digest]bool{}
	take := func(e manifest.Entry) {
		if e.HasContent() && !seen[e.Digest] {
			seen[e.Digest] = true
			all = append(all, e.Blob())
		}
	}
	var lack LackError
	for _, info := range m.Trees() {
		view, _ := m.View(info.Name)
		for p, n := range view.Manifest.All {
			take(n.Entry)
			if n.Entry.HasContent() && !blobs.Has(n.Entry.Digest) {
				if lack.Count++; lack.Count == 1 {
					lack.Tree, lack.Path = info.Name, string(p)
				}
			}
		}
	}
	if lack.Count > 0 {
		return nil, &lack
	}
	for _, c := range m.History("", 0, math.MaxInt) {
		for _, ch := range c.Changes {
			take(ch.Old.Entry)
			take(ch.New)
		}
	}
	return all, nil
}

// writeBlob writes the records of one blob.
func writeBlob(w *records.Writer, ref manifest.BlobRef, blobs Blobs, buffer []byte) (err error) {
	r, err := blobs.Open(ref.Digest)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	if err := w.Put(&pb.BackupRecord{Of: &pb.BackupRecord_Blob{Blob: &pb.BlobInfo{Digest: ref.Digest[:], Size: ref.Size}}}); err != nil {
		return err
	}
	put := func(b []byte) error { return w.Put(&pb.BackupRecord{Of: &pb.BackupRecord_Data{Data: b}}) }
	_, err = io.CopyBuffer(pieces.Writer{Size: chunkSize, Send: put}, r, buffer) // the reader checks the digest
	return err
}
