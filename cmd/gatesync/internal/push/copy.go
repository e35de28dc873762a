package push

import (
	"context"
	"errors"
	"io"
	"regexp"

	"github.com/gatesync/gatesync/fallback/target"
)

// shellSyntax matches a command with operators, variables or wildcards outside of single quotes.
var shellSyntax = regexp.MustCompile("^\\w+=|^([^']|'[^']*')*[;&|<>()$`*\n]")

// NeedsShell reports whether a command is more than a program with its arguments.
func NeedsShell(command string) bool { return shellSyntax.MatchString(command) }

// RunCopy starts the other end of `gatesync rsync` over ssh, and calls use with its stream. RemoteBinary may be
// any shell command. brought has the shell words that run a brought program, or is "".
func (o Options) RunCopy(ctx context.Context, use func(stream io.ReadWriteCloser, brought string) error) error {
	so := target.SSHOptions{Command: o.SSH, Binary: o.RemoteBinary, Shell: NeedsShell(o.RemoteBinary), Args: []string{"--copy"}}
	if so.Shell && o.BringProgram {
		return &UsageError{errors.New("with --bring-program, --rsync-path cannot be a shell command; use --mkpath, or env NAME=VALUE")}
	}
	dial, err := o.start(so)
	if err != nil {
		return &UsageError{err}
	}
	conn, err := dial(ctx)
	if err != nil {
		return err
	}
	return conn.end(use(conn.stream, conn.brought))
}
