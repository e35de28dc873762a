package rsync

import (
	"context"
	"errors"
	"io"
	"os/exec"

	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/push"
)

// The exit codes of rsync that gatesync uses.
const (
	exitSyntax      = 1
	exitProtocol    = 2
	exitSelection   = 3
	exitUnsupported = 4
	exitFileIO      = 11
	exitStream      = 12
	exitInterrupted = 20
	exitPartial     = 23
	exitVanished    = 24
	exitHeld        = 25 // rsync: --max-delete has stopped deletions
	exitTimeout     = 30
)

// Error is a failure with the exit code that rsync has for it.
type Error struct {
	Code int
	Err  error
}

func (e *Error) Error() string { return e.Err.Error() }

func (e *Error) Unwrap() error { return e.Err }

// withCode gives err an exit code, unless it has one.
func withCode(code int, err error) error {
	var coded *Error
	if errors.As(err, &coded) {
		code = coded.Code
	}
	return &Error{code, err}
}

// codeOf returns the exit code for the error of a push.
func codeOf(err error) int {
	var refusal *target.RefusedError
	var ssh *target.SSHExitError
	switch {
	case errors.Is(err, context.Canceled):
		return exitInterrupted
	case errors.As(err, new(*push.UsageError)):
		return exitSyntax
	case errors.Is(err, target.ErrSilent):
		return exitTimeout
	case errors.As(err, &refusal):
		switch refusal.Code {
		case target.CodeVersion:
			return exitProtocol
		case target.CodeNoDirectory:
			return exitSelection
		case target.CodeBusy:
			return exitTimeout
		}
		return exitFileIO
	case errors.As(err, &ssh):
		return max(ssh.Code, exitStream) // like rsync, so 255 of ssh and 127 of the shell come through
	case errors.As(err, new(*exec.Error)), errors.As(err, new(*target.NoTargetError)),
		errors.Is(err, target.ErrProtocol), errors.Is(err, io.ErrUnexpectedEOF):
		return exitStream
	}
	return exitFileIO
}
