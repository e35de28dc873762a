package transfer

import (
	"errors"
	"fmt"
	"time"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/rsync/filter"
)

// Options describe a transfer. The names of the fields are part of the protocol.
type Options struct {
	Sources     []string
	Destination string
	Pull        bool     // the sources are on the other host
	Listed      bool     // only Files are copied, from below the source
	Files       []string // of --files-from
	Rules       []filter.Rule

	Recursive, Dirs, Relative, PruneEmpty, OneFileSystem bool
	Links, CopyLinks, KeepDirLinks, Devices, Specials    bool
	Perms, Owner, Group, NumericIDs                      bool
	Times, OmitDirTimes, OmitLinkTimes                   bool
	HardLinks, ACLs, Xattrs                              bool
	Chmod                                                Chmod
	Chown                                                string

	Checksum, SizeOnly, IgnoreTimes, Update, Existing, IgnoreExisting bool

	Delete, DeleteBefore, DeleteAfter, DeleteExcluded bool
	Force, IgnoreErrors, LimitDeletions               bool
	MaxDelete                                         int

	InPlace, SafeLinks, NoSave, Backup bool
	BackupDir, Suffix                  string // a relative directory begins at the destination

	DryRun, MakePath, AllowMassDelete, FreshRoot bool
	ListUnchanged, Progress                      bool
	Limit                                        int64 // bytes a second
	Timeout                                      time.Duration

	restores bool // the source is a batch of saved files: none expires, none counts as brought, and directories stay as they are
}

// Host is what an end needs from its process.
type Host struct {
	Umask         uint32
	Home, TempDir string // may be ""
	// DataDir returns the directory for the records of an absolute destination, and CacheFile a file for those
	// of a source. Both may return "".
	DataDir   func(destination string) string
	CacheFile func(key string) string
	key       *Key // of a forced command, or nil
}

// The exit codes of rsync that gatesync uses.
const (
	ExitSyntax      = 1
	ExitProtocol    = 2
	ExitSelection   = 3
	ExitUnsupported = 4
	ExitFileIO      = 11
	ExitStream      = 12
	ExitInterrupted = 20
	ExitPartial     = 23
	ExitVanished    = 24
	ExitHeld        = 25
	ExitTimeout     = 30
)

// Error is a failure with the exit code that rsync has for it.
type Error struct {
	Code    int
	Message string
}

func (e *Error) Error() string { return e.Message }

// Errorf returns an *Error.
func Errorf(code int, format string, args ...any) error {
	return &Error{code, fmt.Sprintf(format, args...)}
}

// WithCode gives err an exit code, unless it has one.
func WithCode(code int, err error) *Error {
	if coded, ok := errors.AsType[*Error](err); ok {
		code = coded.Code
	}
	return &Error{code, err.Error()}
}
