package cli

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/push"
	"github.com/gatesync/gatesync/cmd/gatesync/internal/rsync"
	"github.com/gatesync/gatesync/cmd/gatesync/internal/rsync/transfer"
	"github.com/gatesync/gatesync/config"
)

// rsyncExits is the text about the exit codes of `gatesync rsync`.
const rsyncExits = "0 done · 1 wrong usage · 2 gatesync at the destination is too old · 3 the destination is no directory · " +
	"4 unrequested files · 11 file error · 12 connection lost · 20 interrupted · 23 some files failed · 24 some files vanished · " +
	"25 held by a guard · 30 timeout · 127 no gatesync at the destination · 255 ssh failed"

func (a *app) rsyncCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rsync [OPTION...] [[USER@]HOST:]SRC... [[USER@]HOST:]DEST",
		Short: "Copy files with rsync's command line, output and exit codes",
		Long: `Copy files on this machine, or over ssh to or from a host that has gatesync.
SRC/ copies the content of a directory, and SRC the directory itself. Unlike rsync,
gatesync holds mass deletions, and keeps saved copies of the files that it deletes and
the edits that it replaces. ` + "`gatesync conflicts restore`" + ` puts them back.

--no-OPTION turns an option off. An option that is not listed here is refused.

` + rsync.OptionHelp(),
		Example: `  gatesync rsync --delete -arve ssh server/ deploy@gw2:` + exampleTree + `
  gatesync rsync -ain --exclude '*.bak' conf/ /srv/conf`,
		DisableFlagParsing:    true,
		DisableFlagsInUseLine: true,
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		env := rsync.Environment{
			Stdin: a.Stdin, Stdout: unescaped(a.Stdout), Stderr: a.Stderr, Version: a.Version, Host: a.copyHost(),
			Shell: a.variable("RSYNC_RSH"), CVSIgnore: a.variable("CVSIGNORE"),
		}
		c, err := rsync.Parse(args, env)
		if err != nil {
			return err
		}
		if c.Help {
			return cmd.Help()
		}
		defer deferGC()()
		return c.Run(cmd.Context(), env)
	}
	return cmd
}

// copyHost describes this process to an end of `gatesync rsync`.
func (a *app) copyHost() transfer.Host {
	return transfer.Host{
		Umask: umask(), Home: a.variable("HOME"), TempDir: a.variable("TMPDIR"),
		DataDir:   func(destination string) string { return a.stdioDataDir([]config.Tree{{Path: destination}}) },
		CacheFile: func(key string) string { return push.CacheFile("/", key) },
	}
}

// serveCopy is the other host's end of `gatesync rsync`.
func (a *app) serveCopy(ctx context.Context, dataDirSet bool) error {
	defer deferGC()()
	host := a.copyHost()
	if _, err := os.Stat(config.Path(a.dataDir)); dataDirSet && errors.Is(err, os.ErrNotExist) { // a node's is not used
		host.DataDir = func(string) string { return a.dataDir }
	}
	signal.Ignore(syscall.SIGPIPE, syscall.SIGHUP) // it has to clean up after a lost connection
	return transfer.Serve(ctx, a.stdio(), host)
}

// umask returns the umask of the process. The system call could only read it by changing it.
func umask() uint32 {
	status, _ := os.ReadFile("/proc/self/status") // without it, the usual mask applies
	_, rest, _ := strings.Cut(string(status), "\nUmask:\t")
	digits, _, _ := strings.Cut(rest, "\n")
	if mask, err := strconv.ParseUint(digits, 8, 9); err == nil {
		return uint32(mask)
	}
	return 0o022
}
