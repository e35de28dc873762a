package action

import (
	"bytes"
	"context"

	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/internal/web/browse"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

const (
	// maxComparedSize is the size of the largest file whose differences a preview shows.
	maxComparedSize = 256 << 10
	// maxLines is how many lines of one file's difference a preview shows.
	maxLines = 400
)

// version is an entry, and how to ask a daemon for its content.
type version struct {
	daemon  client.Client
	entry   manifest.Entry
	content *pb.ContentRequest
}

func committedVersion(daemon client.Client, e manifest.Entry) version {
	return version{daemon, e, &pb.ContentRequest{Digest: e.Digest[:]}}
}

func (v version) read(ctx context.Context) (history.Side, error) {
	if !v.entry.HasContent() {
		return history.Side{Entry: v.entry}, nil
	}
	content, err := client.ReadContent(ctx, v.daemon, v.content, maxComparedSize)
	return history.Side{Entry: v.entry, Content: bytes.NewReader(content)}, err
}

// compare returns a difference as all other views show it, or nil if a file is large or cannot be read.
func compare(ctx context.Context, p manifest.Path, was, is version) *browse.Diff {
	if max(was.entry.Size, is.entry.Size) > maxComparedSize {
		return nil
	}
	before, wasErr := was.read(ctx)
	after, isErr := is.read(ctx)
	if wasErr != nil || isErr != nil {
		return nil
	}
	return new(browse.Compare(p, before, after).Cut(maxLines))
}
