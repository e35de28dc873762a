package doctor

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/host/fsuser"
)

// triedAs returns the user as whom a tree was examined.
func triedAs(f Facts, t Tree) uint32 {
	if t.As != nil {
		return t.As.UID
	}
	return f.User.UID
}

// trialDenied reports whether the trial could not begin for lack of permission.
func trialDenied(t Tree) bool {
	if t.Trial == nil {
		return false
	}
	bad, failed := t.Trial.Failed("make a directory", "create")
	return failed && errors.Is(bad.Errno, fs.ErrPermission)
}

// whyDenied explains why an NFS server has refused an operation.
func whyDenied(f Facts, t Tree) string {
	if uid := triedAs(f, t); uid != 0 {
		return fmt.Sprintf(" (user %d has only ordinary permissions on NFS, with or without root_squash: capabilities do not count)", uid)
	}
	return " (the server treats root as nobody: root_squash)"
}

// accessRemedy says how the daemon gets access to a tree on NFS.
func accessRemedy(f Facts, t Tree) string {
	uid := triedAs(f, t)
	remedy := fmt.Sprintf("run the daemon as user %d, who owns the tree, as `sudo gatesync up --service` does", t.UID)
	if t.UID == 0 || t.UID == uid {
		remedy = "on the file server, give the tree to the gateway's user with `chown -R`, and run the daemon as that user"
	}
	if uid == 0 {
		return remedy + "; or export it with no_root_squash"
	}
	return remedy + "; for a common group, see root_squash in docs/shared-mounts.md"
}

// squashed says how the server maps the user of a trial. It returns "" if it does not, or if no file was made.
func squashed(f Facts, t Tree, x Trial) string {
	uid := triedAs(f, t)
	_, noFile := x.Failed("make a directory", "create", "write", "read back")
	switch {
	case len(x.Steps) == 0 || noFile || x.Owner == uid:
		return ""
	case uid == 0:
		as := fmt.Sprintf("user %d", x.Owner)
		if x.Owner == fsuser.Nobody {
			as = "nobody"
		}
		return fmt.Sprintf("the server maps users and treats root as %s (root_squash): what the daemon writes to %s belongs to user %d, "+
			"and it may not change files of other users", as, t.Path, x.Owner)
	}
	return fmt.Sprintf("files that user %d creates there belong to user %d: the server maps users (all_squash, or other id numbers)",
		uid, x.Owner)
}

// treeAccess names the paths that the daemon or the gateway cannot use.
func treeAccess(s *checkBuilder, f Facts, t Tree) {
	regroup := fmt.Sprintf("on the file server, run `chgrp -R %d DIR; chmod -R g+rwX DIR`", t.GID)
	if t.UID == triedAs(f, t) {
		regroup = fmt.Sprintf("on the file server, run `chown -R %d DIR`", t.UID)
	} else {
		regroup += ", give the gateway the umask 002, and restart the daemon"
	}
	if d := t.DaemonDenied; d != nil && !trialDenied(t) {
		s.problem(t.Name, regroup, "the daemon (user %d) cannot read or change %s, such as %s",
			triedAs(f, t), text.Plural(d.Count, "path"), text.Path(d.First))
	}
	if d := t.OwnerDenied; d != nil {
		s.problem(t.Name, regroup, "user %d, who owns the tree, cannot write to %s, such as %s; a gateway of that user cannot change them",
			t.UID, text.Plural(d.Count, "path"), text.Path(d.First))
	}
}
