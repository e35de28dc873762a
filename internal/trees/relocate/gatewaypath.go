package relocate

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/base/quote"
	"github.com/gatesync/gatesync/internal/host/hookservice"
	"github.com/gatesync/gatesync/internal/host/mounttable"
	"github.com/gatesync/gatesync/internal/host/oldkernel"
	"github.com/gatesync/gatesync/internal/host/sandbox"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// chooseMethod finds out how the gateway's path can be switched from the present directory to another
// one. It touches no remote mount.
func (m *Mover) chooseMethod(to, link string) (pathSwitch, error) {
	t, s := m.cfg.Tree, m.journal.get()
	from := m.State().Directory
	sw := pathSwitch{From: from, To: to, Remote: mounttable.IsRemote(from), Above: mountPoint(from), Submounts: m.submounts()}
	if t.Hooks.Switch != "" && link == "" {
		sw.Method, sw.Mount, sw.From, sw.Via = ByHook, mountID(Resolve(t.Path)), bindSource(from), t.Link
		return sw, nil
	}
	sw.Link = resolveParent(cmp.Or(link, t.Link, s.Link, t.Path))
	switch {
	case mountID(sw.Link) != 0:
		return sw, refuse("%s is a mount point, which no link can replace: set the tree's hooks.switch, like `mount --bind {dir} %s`, "+
			"or name the link through which the gateway reads with --link or the tree's setting link; or %s",
			sw.Link, sw.Link, LinkSteps(t.Name, sw.Link, ""))
	case mounttable.IsRemote(sw.Link):
		return sw, refuse("%s is on a file server, so it cannot be switched for this machine alone: let the gateway read through a "+
			"symbolic link on a local disk, and name that with --link or the tree's setting link; or set hooks.switch", sw.Link)
	case config.Nested(sw.Link, to):
		return sw, refuse("%s and the gateway's path %s lie in one another: name another directory", to, sw.Link)
	}
	info, err := os.Lstat(sw.Link)
	switch leads := Resolve(sw.Link); {
	case err != nil:
		return sw, refuse("the gateway's path cannot be switched: %v; make it a symbolic link to %s", err, from)
	case leads != from && leads != m.owner.Current().Gate.Real():
		return sw, refuse("%s leads to %s, and not to the tree's directory %s: name the link through which the gateway reads the tree",
			sw.Link, leads, from)
	case info.Mode()&fs.ModeSymlink != 0:
		sw.Method = ByLink
	default:
		sw.Method, sw.From = ByExchange, freeName(sw.Link+".before-move")
	}
	return sw, m.checkWritable(filepath.Dir(sw.Link), "the link "+sw.Link)
}

// checkWritable refuses a directory in which the daemon cannot make something.
func (m *Mover) checkWritable(dir, what string) error {
	err := oldkernel.Access(dir, unix.W_OK|unix.X_OK)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.EROFS) && m.cfg.DataDir == config.ServiceDataDir:
		if m.dryRun { // `gatesync move` gives the service access before the real move
			return nil
		}
		return refuse("the service may not write to %s, which it needs for %s: run `gatesync move` with sudo, "+
			"or `sudo gatesync up --service` for a standby copy", dir, what)
	}
	return refuse("the daemon (user id %d) cannot write to %s, which it needs for %s: %v; give it write access", os.Geteuid(), dir, what, err)
}

// freeName returns a name that nothing has, with a number if necessary.
func freeName(name string) string {
	for n, next := 2, name; ; n++ {
		if _, err := os.Lstat(next); err != nil {
			return next
		}
		next = fmt.Sprintf("%s-%d", name, n)
	}
}

// newLink is where the link to the new directory is made.
func (sw pathSwitch) newLink() string {
	if sw.Method == ByExchange {
		return sw.From
	}
	return filepath.Join(filepath.Dir(sw.Link), ".gatesync-link-"+filepath.Base(sw.Link))
}

func (sw pathSwitch) makeLink() error {
	if err := os.Symlink(sw.To, sw.newLink()); err != nil {
		return err
	}
	if old, err := os.Lstat(sw.Link); err == nil {
		uid, gid := ownerOf(old)
		_ = os.Lchown(sw.newLink(), uid, gid) // only root may
	}
	return nil
}

// placeLink is the one step after which the gateway reads the new directory.
func (sw pathSwitch) placeLink() error {
	if sw.Method == ByExchange {
		return vfs.Renamer{}.Exchange(sw.newLink(), sw.Link)
	}
	return atomicfile.Rename(sw.newLink(), sw.Link)
}

// settleLink removes what an interrupted switch has left, and reports whether the link was placed.
func (sw pathSwitch) settleLink() (switched bool, err error) {
	if err := (vfs.Renamer{}).FinishExchange(sw.newLink(), sw.Link); err != nil {
		return false, err
	}
	if target, _ := os.Readlink(sw.newLink()); target == sw.To {
		if err := os.Remove(sw.newLink()); err != nil {
			return false, err
		}
	}
	target, _ := os.Readlink(sw.Link)
	return target == sw.To, nil
}

// runSwitchHook runs hooks.switch. Only its time limit ends it, because the result must be known.
func (m *Mover) runSwitchHook(ctx context.Context, dir string) error {
	hooks := m.cfg.Tree.Hooks
	words, err := config.CommandWords(hooks.Switch)
	if err != nil || len(words) == 0 {
		return errors.New("the tree has no hooks.switch")
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), hooks.Limit())
	defer cancel()
	var output bytes.Buffer
	command := sandbox.Command{Args: config.CommandArgs(words, dir), Dir: "/", Env: os.Environ(), Launcher: m.cfg.Launcher}
	var result sandbox.Result
	if service := (hookservice.Client{Socket: hookservice.SwitchSocket}); m.cfg.DataDir == config.ServiceDataDir && service.Installed() {
		result, err = service.Switch(ctx, m.cfg.Tree.Name, dir, &output)
	} else {
		result, err = sandbox.Run(ctx, command, &output)
	}
	switch {
	case err != nil:
		return fmt.Errorf("hooks.switch cannot be run: %w", err)
	case result.Exit != "":
		return quote.Failure(fmt.Sprintf("hooks.switch has failed (%s): ", result.Exit), output.String())
	}
	return nil
}
