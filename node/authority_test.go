package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/testbed/vhost"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport"
)

// contents reads every file below some directories.
func contents(t testing.TB, dirs ...string) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, dir := range dirs {
		err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if errors.Is(err, fs.ErrNotExist) {
				return nil
			}
			if err != nil || d.IsDir() {
				all[path] = "directory"
				return err
			}
			b, err := os.ReadFile(path)
			all[path] = string(b)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return all
}

func (g *gateway) rotateCA(finish bool) error {
	return g.local(func(ctx context.Context, c pb.LocalClient) error {
		_, err := c.RotateCA(ctx, &pb.RotateCARequest{Finish: finish})
		return err
	})
}

// rotated waits until the nodes have replaced the CA with the fingerprint before. It returns the
// fingerprint of the new one.
func rotated(t testing.TB, before string, nodes ...*gateway) (print string) {
	t.Helper()
	eventually(t, func() error {
		for _, g := range nodes {
			s, err := g.status()
			if err != nil {
				return err
			}
			if print = s.CA.Fingerprint; s.CA.Replacing != nil || print == before {
				return errors.New(g.cfg.Name + " is not done")
			}
		}
		return nil
	})
	return print
}

// The CA is replaced while one node is offline. That node returns with its old certificate and CA
// file. The old CA is dropped only after that.
//
//test:medium
func TestPromise_Available_CAReplacedWhileANodeIsDown(t *testing.T) {
	vhost.Parallel(t, testCAReplacedWhileANodeIsDown)
}

func testCAReplacedWhileANodeIsDown(t testing.TB) {
	g := trio(t)
	s, err := g[0].status()
	if err != nil {
		t.Fatal(err)
	}
	old := s.CA.Fingerprint
	early := g[1].token(time.Hour, 1)
	g[2].stop()
	if err := g[1].rotateCA(false); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() error {
		s, err := g[0].status()
		if err != nil {
			return err
		}
		if c := s.CA.Replacing; c == nil || c.Step != "renew" || len(c.Waits) > 0 || !slices.Equal(c.Dead, []string{"gw3"}) || s.CA.Fingerprint == old {
			return errors.New("the living are not done")
		}
		return nil
	})
	if err := g[0].rotateCA(false); err == nil || !strings.Contains(err.Error(), "being replaced already") {
		t.Errorf("a second replacement at the same time: %v", err)
	}
	g[0].write("meanwhile.xml", "written between two CAs")
	waitForFile(t, "meanwhile.xml", "written between two CAs", g[0], g[1])

	// A token from before the replacement is valid as long as its CA is trusted.
	fourth := newGateway(t, "gw4")
	if err := fourth.join(g[0], early); err != nil {
		t.Fatalf("a token of the old CA: %v", err)
	}
	fourth.run()
	waitForFile(t, "meanwhile.xml", "written between two CAs", fourth)

	g[2].run()
	waitForFile(t, "meanwhile.xml", "written between two CAs", g[2])
	fresh := rotated(t, old, g[0], g[1], g[2], fourth)
	g[2].write("after.xml", "of the new CA")
	waitForFile(t, "after.xml", "of the new CA", g[0], g[1], fourth)
	for _, n := range []*gateway{g[0], fourth} {
		eventually(t, func() error { // the log changes first, then each node writes its file
			id, err := transport.LoadIdentity(datadir.IdentityFiles(n.cfg))
			if err == nil && !slices.Equal(id.Trusted(), []string{fresh}) {
				err = fmt.Errorf("%s trusts %v; want the new CA alone", n.cfg.Name, id.Trusted())
			}
			return err
		})
	}
	if err := g[0].rotateCA(true); err == nil {
		t.Error("there was an old CA to drop")
	}
}

// The old CA is dropped while a node is offline. The certificate of that node is then refused, and
// the error tells it to join again.
//
//test:medium
func TestRotateCAFinishedWithoutADeadNode(t *testing.T) {
	vhost.Parallel(t, testRotateCAFinishedWithoutADeadNode)
}

func testRotateCAFinishedWithoutADeadNode(t testing.TB) {
	g := trio(t)
	s, err := g[0].status()
	if err != nil {
		t.Fatal(err)
	}
	g[2].stop()
	if err := g[0].rotateCA(false); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() error {
		_ = g[0].rotateCA(true) // refused until all living nodes have renewed
		s, err := g[0].status()
		if err == nil && s.CA.Replacing != nil {
			err = errors.New("not dropped")
		}
		return err
	})
	rotated(t, s.CA.Fingerprint, g[0], g[1])
	id, err := transport.LoadIdentity(datadir.IdentityFiles(g[2].cfg))
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, func() error { // the log changes first, then each node stops trusting the old CA
		conn, _, err := transport.DialAs(t.Context(), g[0].address(), id, s.Cluster, transport.Instance{})
		var wrong *transport.WrongClusterError
		switch {
		case err == nil:
			return errors.Join(errors.New("the certificate of the old CA is good"), conn.Close())
		case !errors.As(err, &wrong) || !strings.Contains(err.Error(), "join"):
			return fmt.Errorf("the certificate of the old CA: %w", err)
		}
		return nil
	})
}
