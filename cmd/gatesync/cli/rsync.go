package cli

import (
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/push"
	"github.com/gatesync/gatesync/internal/rsync"
)

// rsyncExits is the text about the exit codes of `gatesync rsync`.
const rsyncExits = "0 done · 1 wrong usage · 2 gatesync at the destination is too old · 3 the destination is no directory · " +
	"4 remote source · 11 file error · 12 connection lost · 20 interrupted · 23 some files failed · 24 some files vanished · " +
	"25 held by a guard · 30 timeout · 127 no gatesync at the destination · 255 ssh failed"

func (a *app) rsyncCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rsync [OPTION...] SRC... [[USER@]HOST:]DEST",
		Short: "Push files with rsync's command line, output and exit codes",
		Long: `Copy files to a directory of this machine, or over ssh to a host that has gatesync.
The command line is rsync's: SRC/ copies the content of a directory, and SRC the
directory itself. Any option that is not listed here is refused.

  -a, --archive            recurse, and copy symlinks and permissions
  -r, --recursive          recurse into directories
  -n, --dry-run            change nothing
  -v, --verbose            list the changed paths
  -i, --itemize-changes    list the changed paths, and what has changed
  -q, --quiet              print only errors
      --stats              print totals
  -c, --checksum           compare files by content (always on)
  -z, --compress           compress the transfer (always on)
  -e, --rsh=COMMAND        the ssh command with its options
      --rsync-path=COMMAND the program on the other host, such as "sudo gatesync"
      --delete             delete files that the source does not have
      --exclude=PATTERN    neither copy nor delete matching paths
      --include=PATTERN    do not exclude matching paths; the first match decides
      --exclude-from=FILE  read patterns from FILE, or from standard input for -
      --chmod=MODES        change the permissions, such as D755,F644
      --no-perms           keep the permissions of existing files
      --chown=USER:GROUP   set the owner
      --bwlimit=RATE       limit the bandwidth, in KiB a second
      --timeout=SECONDS    give up when the other end is silent for that long
      --mkpath             create the missing parents of DEST

Unlike rsync, gatesync saves a file that was made or edited at the destination as a
conflict before it replaces or deletes it, and it holds mass deletions. These options
are its own:

      --allow-mass-delete  delete also what the guard would hold
      --fresh-root         fill DEST even if it has lost its marker
      --bring-program      copy this program to a host that has no gatesync`,
		Example: `  gatesync rsync --delete -arve ssh /opt/gateway/conf/ deploy@gw2:/opt/gateway/conf
  gatesync rsync -ain --exclude '*.bak' conf/ /srv/copy`,
		DisableFlagParsing:    true,
		DisableFlagsInUseLine: true,
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, err := rsync.Parse(args, a.readFileOrStdin)
		if err != nil {
			return err
		}
		if c.Help {
			return cmd.Help()
		}
		defer deferGC()()
		env := rsync.Environment{
			Stdout: a.Stdout, Stderr: a.Stderr, Umask: umask(),
			Push: push.Options{Push: target.Options{Version: a.Version}, Configure: a.configureReceiver},
		}
		for _, variable := range a.Environ {
			if shell, ok := strings.CutPrefix(variable, "RSYNC_RSH="); ok {
				env.Shell = shell
			}
		}
		return c.Run(cmd.Context(), env)
	}
	return cmd
}

func (a *app) readFileOrStdin(name string) ([]byte, error) {
	if name == "-" {
		return io.ReadAll(a.Stdin)
	}
	return os.ReadFile(name)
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
