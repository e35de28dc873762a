package rsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/push"
)

// overlapTimeout is how long a run waits for another one at the same destination, unless --timeout is given.
const overlapTimeout = 5 * time.Minute

// Environment is what a command needs from its process.
type Environment struct {
	Stdout, Stderr io.Writer
	Shell          string // RSYNC_RSH
	Umask          uint32
	// Push has the options that do not come from the command line.
	Push push.Options
}

// Run makes the transfer. Errors are of type *Error.
func (c *Command) Run(ctx context.Context, env Environment) error {
	o, err := c.pushOptions(env)
	if err != nil {
		return withCode(exitSyntax, err)
	}
	r := &report{command: c, stdout: env.Stdout, stderr: env.Stderr, to: o, began: time.Now()}
	if c.verbose && c.recursive {
		r.notice("sending incremental file list")
	}
	operands, err := c.operands(r)
	if err != nil {
		return &Error{exitSyntax, err}
	}
	if r.failed > 0 && c.delete {
		o.Push.Delete = target.DeleteNo
		r.warn("nothing is deleted, because a source cannot be read")
	}
	if len(operands) == 0 {
		return r.finish()
	}
	layouts := c.layouts(operands, o.To.Dir+o.To.SSH.Path)
	for i, l := range layouts {
		err = c.transfer(ctx, o, operands, l, env.Umask, r)
		if err == nil || codeOf(err) != exitSelection || i == len(layouts)-1 {
			break
		}
	}
	if err != nil {
		return &Error{codeOf(cmp.Or(ctx.Err(), err)), err}
	}
	return r.finish()
}

// pushOptions returns the options that all layouts have in common.
func (c *Command) pushOptions(env Environment) (o push.Options, err error) {
	o = env.Push
	for _, s := range c.sources {
		if _, remote, _ := push.ParseRemote(s); remote {
			return o, &Error{exitUnsupported, fmt.Errorf("the source %q is on another host, and gatesync only pushes; "+
				"run it on that host, or write ./%s for a local name", s, s)}
		}
	}
	if o.To, err = parseDestination(c.destination); err != nil {
		return o, err
	}
	if shell := cmp.Or(c.shell, env.Shell); shell != "" && o.To.IsSSH() {
		if o.SSH, err = config.CommandWords(shell); err != nil {
			return o, fmt.Errorf("-e %q %w", shell, err)
		}
	}
	o.RemoteBinary, o.BringProgram = remoteProgram(c.program), c.bringProgram
	p := &o.Push
	p.Trees, p.Unmarked, p.MakeParents = []string{""}, true, true // Copy.Levels limits the parents
	p.DryRun, p.Fresh, p.Limit, p.Owner, p.KeepModes = c.dryRun, c.freshRoot, c.limit, c.owner, !c.perms
	p.ListChanges, p.WaitFor, p.Delete = c.verbose || c.itemize || c.stats, cmp.Or(c.timeout, overlapTimeout), target.DeleteNo
	if c.delete {
		p.Delete = target.DeleteYes
	}
	return o, nil
}

func parseDestination(s string) (push.Address, error) {
	if strings.HasSuffix(s, ":~") || strings.HasSuffix(s, ":~/") {
		s = strings.TrimRight(s, "~/")
	}
	if strings.HasSuffix(s, ":") && !strings.Contains(s, "/") {
		s += "./" // the home directory
	}
	ssh, remote, err := push.ParseRemote(s)
	if remote {
		return push.Address{SSH: ssh}, err
	}
	return push.Address{Dir: s}, nil
}

// remoteProgram returns the command that starts gatesync at the destination. A script that names
// rsync there, as in "sudo /usr/bin/rsync", gets gatesync in its place.
func remoteProgram(command string) string {
	command = strings.TrimSpace(command)
	last := strings.LastIndexByte(command, ' ') + 1
	if filepath.Base(command[last:]) == "rsync" {
		return command[:last] + "gatesync"
	}
	return command
}

// transfer pushes the operands in one layout, and reports the changes.
func (c *Command) transfer(ctx context.Context, o push.Options, operands []operand, l layout, umask uint32, r *report) error {
	if o.To.IsSSH() {
		o.To.SSH.Path = l.root(o.To.SSH.Path)
	} else {
		o.To.Dir = l.root(o.To.Dir)
		if err := checkOverlap(operands, l, o.To.Dir); err != nil {
			return &push.UsageError{Err: err}
		}
	}
	src, err := c.openSource(operands, l, umask)
	defer src.close()
	if err != nil {
		return err
	}
	o.Source, o.Ignore = src.fastest(), c.ignored(operands, l)
	o.Push.Copy = &target.Copy{Levels: l.levels, Guarded: !c.allowMassDelete, Timeout: c.timeout}
	if i := slices.IndexFunc(operands, func(o operand) bool { return l.place(o) == "" }); i >= 0 {
		o.Push.Copy.RootMode = src.mode(uint32(operands[i].mode.Perm()), true) | 0o700 // the next push writes there
	}
	done, err := push.Run(ctx, o)
	if err != nil {
		return err
	}
	r.transferred(done[0], src, l, o.Push.Copy.RootMode != 0)
	return nil
}

// checkOverlap refuses to copy a directory into itself, or over a directory that contains it.
func checkOverlap(operands []operand, l layout, root string) (err error) {
	for _, o := range operands {
		if o.mode.IsDir() {
			err = errors.Join(err, push.CheckApart(o.path, filepath.Join(root, l.place(o))))
		}
	}
	return err
}
