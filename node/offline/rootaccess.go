package offline

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"

	"github.com/gatesync/gatesync/checkout"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/host/access"
	"github.com/gatesync/gatesync/internal/host/fsuser"
	"github.com/gatesync/gatesync/internal/host/vfs"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/rules"
)

// makeJoinerRoots makes the missing directories of trees. It leaves none more open than that of the member that has admitted this node.
func makeJoinerRoots(cfg config.Config, missing []string, res *pb.JoinResponse) error {
	if err := datadir.MakeRoots(missing); err != nil {
		return err
	}
	for _, t := range cfg.Trees {
		original, restrict := res.GetRootAccess()[t.Name], narrowFoundRoot
		if slices.Contains(missing, t.Path) {
			original = cmp.Or(original, rules.Of(res.GetClusterRules(), t.Name).Value(rules.RootAccess))
			restrict = checkout.Restrict
		}
		if original == "" {
			continue
		}

		uid, gid, err := config.ParseOwner(t.Owner)
		if err == nil {
			err = fsuser.Try(t.Path, func() error { return restrict(t.Path, original, vfs.Owner{UID: uid, GID: gid}) })
		}
		if err != nil {
			return fmt.Errorf("tree %s: limit the access to its directory: %w", t.Name, err)
		}
	}
	return nil
}

// narrowFoundRoot is checkout.Restrict for a directory that exists and is more open than the original. One that belongs to
// another user than root keeps that user, who may be the gateway's. The daemon warns of one that cannot be narrowed.
func narrowFoundRoot(dir, rootAccess string, owner vfs.Owner) error {
	original, err := access.ParseRoot(rootAccess)
	if err != nil {
		return err
	}
	var st syscall.Stat_t
	if syscall.Stat(dir, &st) != nil || !access.IsWider(st.Mode, original) {
		return nil //nolint:nilerr // the daemon checks a directory that appears later
	}

	if st.Uid != 0 {
		owner.UID = &st.Uid
	}
	err = checkout.Restrict(dir, rootAccess, owner)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EROFS) {
		return nil
	}
	return err
}
