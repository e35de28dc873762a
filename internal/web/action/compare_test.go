package action

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// contentDaemon has some files by their digests.
type contentDaemon struct {
	pb.LocalClient
	files map[manifest.Digest]string
}

type oneChunk struct {
	grpc.ClientStream
	rest string
}

func (d contentDaemon) Content(_ context.Context, req *pb.ContentRequest, _ ...grpc.CallOption) (pb.Local_ContentClient, error) {
	return &oneChunk{rest: d.files[manifest.Digest(req.GetDigest())]}, nil
}

func (c *oneChunk) Recv() (*pb.ContentChunk, error) {
	if c.rest == "" {
		return nil, io.EOF
	}
	defer func() { c.rest = "" }()
	return &pb.ContentChunk{Data: []byte(c.rest)}, nil
}

func TestAPreviewFoldsPrivateKeys(t *testing.T) {
	daemon := contentDaemon{files: map[manifest.Digest]string{}}
	file := func(name string) manifest.Entry {
		content := fmt.Sprintf("site %s\n-----BEGIN PRIVATE KEY-----\nSECRET%[1]s\n-----END PRIVATE KEY-----\n", name)
		digest := manifest.DigestOf([]byte(content))
		daemon.files[digest] = content
		return manifest.Entry{Kind: manifest.File, Mode: 0o600, Size: int64(len(content)), Digest: digest}
	}

	change := manifest.Committed{Path: "site.pem", Old: manifest.Node{Entry: file("one")}, New: file("two")}
	list, err := listChanges(t.Context(), client.Client{LocalClient: daemon}, []manifest.Committed{change})
	if err != nil {
		t.Fatal(err)
	}
	if shown := fmt.Sprint(list[0].Diff); strings.Contains(shown, "SECRET") || !strings.Contains(shown, "site two") {
		t.Error(shown)
	}
}
