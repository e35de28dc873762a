package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/proto"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/deploy"
)

// maxNamedPaths is how many paths a read names. For more, it reads the whole tree.
const maxNamedPaths = 100

func readContent(changes []*pb.Change) (deploy.Content, error) {
	content := deploy.Content{}
	for _, ch := range changes {
		e, err := proto.ToEntry(ch.GetNew())
		if err != nil {
			return nil, fmt.Errorf("the deployment is committed, but the daemon's answer cannot be read: %w", err)
		}
		content[manifest.Path(ch.GetPath())] = e
	}
	return content, nil
}

// AwaitContent is AwaitNodes for the revision of a deployment. It fails if a later revision has replaced a part of the content.
func (c Client) AwaitContent(
	ctx context.Context, tree string, rev manifest.Revision, content deploy.Content, o CommitOptions,
) (Replication, error) {
	for end := time.Now().Add(o.Timeout); ; o.Timeout = time.Until(end) {
		at, err := c.AwaitNodes(ctx, tree, rev, o)
		if failed := at.Err(rev, o); err != nil || len(content) == 0 || failed != nil && !errors.Is(failed, ErrHeld) {
			return at, err
		}
		written, err := c.requireContent(ctx, tree, content)
		if err != nil || written <= rev {
			return at, err
		}
		rev = written // the content was replaced and written again, and a gateway may be between the two
	}
}

// requireContent fails unless the committed tree has the content. It returns the newest revision that has written a part of it.
func (c Client) requireContent(ctx context.Context, tree string, content deploy.Content) (manifest.Revision, error) {
	req := &pb.ReadTreeRequest{Tree: tree, Linearizable: true}
	if len(content) <= maxNamedPaths {
		req.Paths = lists.Bytes(slices.Collect(maps.Keys(content)))
	}
	now, err := c.read(ctx, req)
	if err != nil {
		return 0, fmt.Errorf("the deployment is committed, but it is unknown whether the gateways still run it: %w", err)
	}
	differing, written := content.Compare(now)
	if len(differing) == 0 {
		return written, nil
	}
	return 0, fmt.Errorf("the gateways do not run this deployment, because another revision has changed %s (see `gatesync log %s`)",
		andOthers(differing[0], len(differing)-1, "path"), text.Quote(string(differing[0])))
}
