package hookservice

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Command is the hidden command of the program that calls Serve.
const Command = "hook-service"

const header = "# Written by `gatesync up --service`. Run it again after a change of the trees or of `apply`.\n"

const socketUnit = header + `[Unit]
Description=gatesync's checks and reloads
PartOf=gatesync.service

[Socket]
ListenStream=%s
SocketUser=%s
SocketMode=0600
Accept=yes
RemoveOnStop=yes
TriggerLimitIntervalSec=0
`

const serviceUnit = header + `[Unit]
Description=A check or a reload for gatesync
CollectMode=inactive-or-failed

[Service]
ExecStart=%s
StandardInput=socket
StandardOutput=journal
LogLevelMax=notice
SyslogLevel=warning
# A check sees the file system as this unit does.
ProtectSystem=strict
ProtectHome=read-only
ReadWritePaths=%s
PrivateDevices=yes
NoNewPrivileges=yes
ProtectControlGroups=yes
ProtectKernelTunables=yes
# The service mounts the copy, and then becomes the daemon's user. An overlay needs the rights over files.
CapabilityBoundingSet=CAP_SYS_ADMIN CAP_SETUID CAP_SETGID CAP_KILL CAP_NET_BIND_SERVICE
CapabilityBoundingSet=CAP_DAC_OVERRIDE CAP_CHOWN CAP_FOWNER CAP_FSETID
`

const dropIn = header + `[Unit]
Wants=gatesync-hooks.socket
After=gatesync-hooks.socket
`

// Units returns the files that install the service, by their paths below /etc/systemd/system.
// program is the path of gatesync, and user is the daemon's.
func Units(p Policy, program, user string) map[string][]byte {
	args := []string{program, Command, "--data-dir", p.DataDir}
	for _, name := range slices.Sorted(maps.Keys(p.Trees)) {
		args = append(args, "--tree", name+"="+p.Trees[name])
	}
	for _, reload := range p.Reloads {
		args = append(args, "--allow", reload)
	}
	for i, arg := range args {
		args[i] = quote(strings.ReplaceAll(arg, "$", "$$"))
	}
	return map[string][]byte{
		"gatesync-hooks.socket":         fmt.Appendf(nil, socketUnit, Socket, user),
		"gatesync-hooks@.service":       fmt.Appendf(nil, serviceUnit, strings.Join(args, " "), quote(p.DataDir)),
		"gatesync.service.d/hooks.conf": []byte(dropIn),
	}
}

// quote makes one word of a unit file.
func quote(word string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, `%`, `%%`, "\n", `\n`, "\r", `\r`).Replace(word) + `"`
}
