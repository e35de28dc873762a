package target_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/manifest"
)

// slowFolder takes its time to read the folder, and each file. When it has read the
// folder, the target must have begun to read its tree.
type slowFolder struct {
	*target.Folder
	dst string
}

func (f slowFolder) Tree(ctx context.Context, name string) (*manifest.Manifest, []target.Line, error) {
	time.Sleep(5 * time.Minute)
	if _, err := os.Stat(f.dst); err != nil {
		return nil, nil, fmt.Errorf("the target waits for the folder: %w", err)
	}
	return f.Folder.Tree(ctx, name)
}

func (f slowFolder) Open(ctx context.Context, tree string, p manifest.Path, ref manifest.BlobRef) (io.ReadCloser, error) {
	time.Sleep(5 * time.Minute)
	return f.Folder.Open(ctx, tree, p, ref)
}

// A push may take as long as it needs, because both ends say that they are alive.
func TestPushOfASlowFolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFixture(t)
		write(t, b.src, map[string]string{"a": "one", "b": "two"})
		r, err := target.OpenReceiver(target.ReceiverConfig{DataDir: b.data, Trees: []config.Tree{b.tree}})
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		folder, err := target.OpenFolder(b.src, "")
		if err != nil {
			t.Fatal(err)
		}
		defer folder.Close()
		here, there := net.Pipe()
		served := make(chan error, 1)
		go func() { served <- r.Serve(t.Context(), there) }()
		_, err = target.Push(t.Context(), here, slowFolder{folder, b.dst}, b.opts)
		if err = errors.Join(err, <-served); err != nil {
			t.Fatal(err)
		}
		b.requireEqualTrees()
	})
}
