package api

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// nonceTimeout is how long a lookup in a tree's directory may take.
const nonceTimeout = 3 * time.Second

// nonceChecker answers whether a name exists under .gatesync of this node's trees. With it,
// `doctor` on another node finds out whether both nodes share one directory.
//
// A look may hang in a mount for ever. So there is only one look at a time for each tree,
// on a goroutine that is left behind if it hangs. A nonceChecker is safe for concurrent
// use.
type nonceChecker struct {
	busy sync.Map // has the names of the trees in which a look runs
}

// currentTrees returns the result of current, or fixed if current is nil.
func currentTrees(fixed []config.Tree, current func() []config.Tree) []config.Tree {
	if current == nil {
		return fixed
	}
	return current()
}

var noncePattern = regexp.MustCompile(`^doctor-[0-9a-f]{16}$`)

// Sees reports whether a name exists in this node's tree.
func (s *clusterService) Sees(ctx context.Context, req *pb.SeesRequest) (*pb.SeesResponse, error) {
	return s.nonces.ask(ctx, currentTrees(s.cfg.Trees, s.cfg.CurrentTrees), req), nil
}

func (s *nonceChecker) ask(ctx context.Context, trees []config.Tree, req *pb.SeesRequest) *pb.SeesResponse {
	i := slices.IndexFunc(trees, func(t config.Tree) bool { return t.Name == req.GetTree() })
	if i < 0 {
		return &pb.SeesResponse{}
	}
	res := &pb.SeesResponse{Has: true}
	if !noncePattern.MatchString(req.GetNonce()) {
		res.Error = "this version does not know such a name"
		return res
	}
	if _, busy := s.busy.LoadOrStore(req.GetTree(), true); busy {
		res.Error = "an earlier lookup in its directory still hangs"
		return res
	}
	ctx, cancel := context.WithTimeout(ctx, nonceTimeout)
	defer cancel()
	ch := make(chan error, 1)
	go func() {
		err := look(trees[i].Path, req.GetNonce())
		s.busy.Delete(req.GetTree())
		ch <- err
	}()
	select {
	case err := <-ch:
		if res.Sees = err == nil; !res.Sees && !errors.Is(err, fs.ErrNotExist) {
			res.Error = err.Error()
		}
	case <-ctx.Done():
		res.Error = fmt.Sprintf("its directory does not answer within %s", nonceTimeout)
	}
	return res
}

// look opens the directory again each time, because NFS then asks the server.
func look(root, nonce string) error {
	r, err := os.OpenRoot(root)
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = r.Lstat(filepath.Join(manifest.MarkerDir, nonce))
	return err
}
