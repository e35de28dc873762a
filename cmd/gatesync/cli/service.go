package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/client"
	"github.com/gatesync/gatesync/node/datadir"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport"
	"github.com/gatesync/gatesync/wait"
)

const (
	serviceUnit = "gatesync.service"
	// serviceTrees is the part of the unit that depends on this node's trees.
	serviceTrees = "/etc/systemd/system/" + serviceUnit + ".d/trees.conf"
	// serviceStartTimeout is how long a service may take until its daemon answers.
	serviceStartTimeout = 30 * time.Second
)

// startService hands the node to the systemd service and starts that, or starts it again
// with the present settings. It leaves a service alone that runs with them. The caller is root.
func (a *app) startService(cmd *cobra.Command, secret transport.Secret) error {
	ctx := cmd.Context()
	cfg, err := a.load(nil)
	if err != nil {
		return err
	}
	name, err := serviceUser(ctx)
	if err != nil {
		return err
	}
	if err := handOver(a.dataDir, name); err != nil {
		return fmt.Errorf("the service's user %s must own %s: %w", name, a.dataDir, err)
	}
	if a.serviceIsCurrent(ctx, cfg) {
		fmt.Fprintln(a.Stdout, "gatesync already runs as a service with these settings; nothing was changed")
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(serviceTrees), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(serviceTrees, unitOfTrees(cfg), 0o644); err != nil {
		return err
	}
	for _, args := range [][]string{{"daemon-reload"}, {"enable", "--quiet", serviceUnit}, {"restart", serviceUnit}} {
		if _, err := systemctl(ctx, args...); err != nil {
			return err
		}
	}
	if err := a.awaitDaemon(ctx); err != nil {
		return err
	}
	offer, cancel := context.WithTimeout(ctx, serviceStartTimeout)
	defer cancel()
	if a.offerSecret(offer, secret); offer.Err() != nil {
		fmt.Fprintln(a.Stderr, "the cluster has not confirmed this node's secret: `gatesync secret` shows whether it has one")
	}
	fmt.Fprintf(a.Stdout, "gatesync runs as a service, and starts at boot\n\nnext:\n"+
		"  %[1]sgatesync status    # show the cluster\n  %[1]sgatesync token     # print the command that adds a node\n", config.Sudo())
	return nil
}

// serviceIsCurrent reports whether the service is enabled, and runs this version with the present settings and trees.
func (a *app) serviceIsCurrent(ctx context.Context, cfg config.Config) bool {
	unit, err := os.ReadFile(serviceTrees)
	if err != nil || !bytes.Equal(unit, unitOfTrees(cfg)) || !datadir.Dir(a.dataDir).LockedAfter(config.Path(a.dataDir)) {
		return false
	}
	out, err := systemctl(ctx, "show", "--property=ActiveState", "--property=UnitFileState", "--property=NeedDaemonReload", serviceUnit)
	state := strings.Fields(out)
	if slices.Sort(state); err != nil || strings.Join(state, " ") != "ActiveState=active NeedDaemonReload=no UnitFileState=enabled" {
		return false
	}
	version := ""
	err = a.withLocal(ctx, func(c pb.LocalClient) error {
		s, err := client.Status(ctx, c)
		if err == nil {
			version = s.Node.Version
		}
		return err
	})
	return err == nil && version == a.Version
}

// checkService refuses --service where it cannot work, before a node is made.
func (a *app) checkService(cmd *cobra.Command, f *upFlags) error {
	switch {
	case a.dataDir != defaultDataDir:
		return usage(cmd, fmt.Errorf("the service has its node in %s: omit --data-dir or --service", defaultDataDir))
	case f.tokenFile != "":
		return usage(cmd, errors.New("--token-file needs a daemon in the foreground: omit --token-file or --service"))
	case os.Geteuid() != 0:
		return errors.New("--service sets up the systemd service, which only root may do: try it with sudo")
	}
	_, err := serviceUser(cmd.Context())
	return err
}

// serviceUser returns the user that the installed unit names.
func serviceUser(ctx context.Context) (string, error) {
	out, err := systemctl(ctx, "show", "--property=LoadState", "--property=User", serviceUnit)
	if err != nil {
		return "", err
	}
	if !strings.Contains(out, "LoadState=loaded") {
		return "", fmt.Errorf("systemd does not know %s: install the package, or dist/%[1]s as its first lines say", serviceUnit)
	}
	for line := range strings.Lines(out) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), "User="); ok && name != "" {
			return name, nil
		}
	}
	return "root", nil
}

func systemctl(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, bytes.TrimSpace(out))
	}
	return string(out), nil
}

// handOver gives a data directory to a user, unless its node is the user's already.
func handOver(dir, name string) error {
	u, err := user.Lookup(name)
	if err != nil {
		return err
	}
	uid, uidErr := strconv.Atoi(u.Uid)
	gid, gidErr := strconv.Atoi(u.Gid)
	if err := errors.Join(uidErr, gidErr); err != nil {
		return err
	}
	info, err := os.Stat(filepath.Join(dir, "node.json"))
	if err != nil {
		return err
	}
	if owner, ok := info.Sys().(*syscall.Stat_t); ok && int(owner.Uid) == uid {
		return nil
	}
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Lchown(path, uid, gid))
	})
}

// unitOfTrees returns what the unit needs to know about the trees: where the daemon may
// write, and which mounts it waits for. Files are staged beside a tree, so the daemon writes
// to the directory that contains it.
func unitOfTrees(cfg config.Config) []byte {
	var mounts, writable []string
	for _, t := range cfg.Trees {
		mounts = append(mounts, unitPath(t.Path))
		writable = append(writable, unitPath(filepath.Dir(t.Path)))
	}
	if cfg.Share != "" {
		mounts = append(mounts, unitPath(cfg.Share))
		writable = append(writable, unitPath(cfg.Share))
	}
	var b bytes.Buffer
	b.WriteString("# Written by `gatesync up --service`. Run it again after a change of the trees.\n")
	if len(mounts) > 0 {
		fmt.Fprintf(&b, "[Unit]\nRequiresMountsFor=%s\n\n[Service]\nReadWritePaths=%s\n",
			strings.Join(mounts, " "), strings.Join(slices.Compact(writable), " "))
	}
	return b.Bytes()
}

// unitPath quotes a path for a unit file.
func unitPath(path string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, `%`, `%%`).Replace(path) + `"`
}

// awaitDaemon returns when the daemon of the service answers, or why it does not.
func (a *app) awaitDaemon(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, serviceStartTimeout)
	defer cancel()
	for {
		err := a.withLocal(ctx, func(c pb.LocalClient) error {
			_, err := client.Status(ctx, c)
			return err
		})
		if err == nil {
			return nil
		}
		if state, _ := systemctl(ctx, "show", "--property=SubState", serviceUnit); strings.Contains(state, "failed") || strings.Contains(state, "auto-restart") {
			why := cmp.Or(journal(ctx, "--identifier=gatesync", "--lines=1"), journal(ctx, "--lines=4")) // systemd says why it has not run the program
			return fmt.Errorf("the service cannot start, and `journalctl -u gatesync` says why: %s", strings.TrimPrefix(why, "gatesync: "))
		}
		if wait.For(ctx, 200*time.Millisecond) != nil {
			return errors.New("the service is running but does not answer yet: see `journalctl -u gatesync`")
		}
	}
}

// journal returns lines from the log of the service.
func journal(ctx context.Context, args ...string) string {
	out, _ := exec.CommandContext(ctx, "journalctl", append(args, "--unit="+serviceUnit, "--output=cat", "--quiet")...).Output()
	return string(bytes.TrimSpace(out))
}
