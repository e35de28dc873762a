package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/account"
	"github.com/gatesync/gatesync/internal/fsuser"
	"github.com/gatesync/gatesync/internal/hook/sandbox"
)

// commandTimeout bounds each program that is asked for facts.
const commandTimeout = 20 * time.Second

// Machine collects facts about the installed gateways.
type Machine struct {
	Environ []string // PATH and the gateways' variables are read from it
	Proc    string   // where the proc file system is mounted
}

// Getenv returns the last value of a variable, or "".
func (m Machine) Getenv(name string) string {
	for _, kv := range slices.Backward(m.Environ) {
		if value, ok := strings.CutPrefix(kv, name+"="); ok {
			return value
		}
	}
	return ""
}

// program returns the path of a program, or "". It looks in dirs, in PATH, and in the directories that only root has in PATH.
func (m Machine) program(name string, dirs ...string) string {
	for _, dir := range slices.Concat(dirs, filepath.SplitList(m.Getenv("PATH")), []string{"/usr/local/sbin", "/usr/sbin", "/sbin"}) {
		if path, err := exec.LookPath(filepath.Join(dir, name)); err == nil && filepath.IsAbs(path) {
			return path
		}
	}
	return ""
}

// Program returns how a hook starts gatesync. The installed program is preferred, because its path survives an upgrade.
func (m Machine) Program(service bool) string {
	own, err := os.Executable()
	if installed := m.program("gatesync"); installed != "" && (service || err != nil || resolved(installed) == own) {
		return installed
	}
	return cmp.Or(own, "gatesync")
}

// run returns the output of a program. A nil environment is that of this process.
func run(ctx context.Context, env []string, words ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	var out strings.Builder
	result, err := sandbox.Run(ctx, sandbox.Command{Args: words, Env: env}, &out)
	if result.Exit != "" {
		err = errors.New(result.Exit)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", filepath.Base(words[0]), err,
			strings.ReplaceAll(strings.TrimSpace(out.String()), "\n", "; "))
	}
	return out.String(), nil
}

// tryCheck runs a check on the live tree. It skips a unit with its own user, whose directories `nginx -t` would give away.
func (m Machine) tryCheck(ctx context.Context, t config.Tree, u unit, o Options) error {
	words, err := config.CommandWords(t.Hooks.Check)
	if err == nil && u.user == "" && !o.DryRun {
		c := CheckRun{Args: config.CommandArgs(words, t.Path), Env: os.Environ(), Tree: t.Path, Copy: t.Path}
		c = m.AsGateway(ctx, c, u.name, t.Hooks.PIDFile)
		_, err = run(ctx, c.Env, c.Args...)
	}
	return err
}

// processes returns the arguments of each visible process.
func (m Machine) processes() (all [][]string) {
	files, _ := filepath.Glob(filepath.Join(m.Proc, "[0-9]*", "cmdline")) // the pattern is valid
	for _, file := range files {
		if line := strings.TrimRight(contentOf(file), "\x00"); line != "" {
			all = append(all, strings.Split(line, "\x00"))
		}
	}
	return all
}

// contentOf returns the text of a file, or "" if it cannot be read.
func contentOf(path string) string {
	b, _ := os.ReadFile(path)
	return string(b)
}

func exists(path string) bool {
	_, err := fsuser.Stat(path)
	return err == nil
}

// resolved returns a path without symbolic links, or the path itself if it does not exist.
func resolved(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	return path
}

// ownerOf returns the user and group of a directory as the setting `owner` has them, or "" if it belongs to root.
func ownerOf(dir string) string {
	info, err := fsuser.Stat(dir)
	if err != nil {
		return ""
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok || stat.Uid == 0 {
		return ""
	}
	name, group := strconv.Itoa(int(stat.Uid)), strconv.Itoa(int(stat.Gid))
	if u, err := account.LookupID(name); err == nil {
		name = u.Username
	}
	if g, err := account.LookupGroupID(group); err == nil {
		group = g.Name
	}
	return name + ":" + group
}

// owner returns the setting `owner`, which needs a daemon that may give files away.
func (o Options) owner(name string) string {
	if o.Service || o.Root {
		return name
	}
	return ""
}
