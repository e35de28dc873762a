package systemd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/gatesync/gatesync/config"
)

// ResyncUnit is the name of the unit after which a gateway's service can be ordered.
const ResyncUnit = "gatesync-resync.service"

const resyncUnit = `# Written by "gatesync up --service". Name it in Wants= and After= of the gateway's service.
[Unit]
Description=gatesync brings the gateway's files up to date
# The command waits for gatesync.service itself, because After= has no time limit.
Wants=gatesync.service network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
Type=oneshot
# With "-", the gateway also starts after a failure, with the files that it has.
ExecStart=-%q resync --data-dir %s --timeout 60s
TimeoutStartSec=75
TimeoutStopSec=5
RemainAfterExit=%t
`

// ResyncUnitFile returns the text of ResyncUnit. It runs before each start of the gateway, or only before
// the first one if a hook may restart the gateway, because the hook and the resync would wait for each other.
func ResyncUnitFile(program string, trees []config.Tree) []byte {
	once := slices.ContainsFunc(trees, func(t config.Tree) bool { return t.Hooks.Apply != "" || t.Hooks.Switch != "" })
	return fmt.Appendf(nil, resyncUnit, strings.ReplaceAll(program, "%", "%%"), config.ServiceDataDir, once)
}

// Owns reports whether a file belongs to the user of the service.
func Owns(ctx context.Context, path string) bool {
	var st syscall.Stat_t
	u, err := unitUser(ctx)
	return err == nil && syscall.Stat(path, &st) == nil && int(st.Uid) == u.UID
}

// Starting reports whether the service runs or systemd is about to start it. In doubt it reports true.
func Starting(ctx context.Context) bool {
	out, _ := Systemctl(ctx, "show", "--value", "--property=ActiveState", "--property=Job", Unit)
	return !slices.Contains([]string{"inactive", "failed"}, strings.TrimSpace(out)) // the line of Job is empty without one
}
