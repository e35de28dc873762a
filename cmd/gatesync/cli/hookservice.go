package cli

import (
	"errors"
	"net"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/internal/hookservice"
)

// hookServiceCmd is what systemd starts for each check and reload. Its standard input is the connection.
func (a *app) hookServiceCmd() *cobra.Command {
	var trees, reloads, switches, switchDirs []string
	cmd := &cobra.Command{
		Use: hookservice.Command, Short: "Run one check or reload for the service", Hidden: true, Args: noArgs,
		Long: `Run one check, reload or switch that the daemon asks for. systemd starts this command
from gatesync-hooks@.service or gatesync-switch@.service, with the connection as its
standard input. You do not run it.`,
		Example: "  systemctl cat gatesync-hooks@",
	}
	cmd.Flags().StringArrayVar(&trees, "tree", nil, "NAME=PATH: a tree that may be checked (repeatable)")
	cmd.Flags().StringArrayVar(&reloads, "allow", nil, "arguments of a systemctl command that may be run (repeatable)")
	cmd.Flags().StringArrayVar(&switches, "switch", nil, "NAME=COMMAND: the switch hook of a tree (repeatable)")
	cmd.Flags().StringArrayVar(&switchDirs, "switch-to", nil, "NAME=DIR: a directory that this hook may get (repeatable)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		policy := hookservice.Policy{DataDir: a.dataDir, Trees: map[string]string{}, Reloads: reloads}
		for _, tree := range trees {
			name, path, _ := strings.Cut(tree, "=")
			policy.Trees[name] = path
		}
		policy.Switches = map[string]hookservice.Switch{}
		for _, hook := range switches {
			name, command, _ := strings.Cut(hook, "=")
			s := hookservice.Switch{Command: command}
			for _, to := range switchDirs {
				if dir, ok := strings.CutPrefix(to, name+"="); ok {
					s.Dirs = append(s.Dirs, dir)
				}
			}
			policy.Switches[name] = s
		}
		if stdin, ok := a.Stdin.(*os.File); ok {
			conn, _ := net.FileConn(stdin) // nil if it is no socket
			if conn, ok := conn.(*net.UnixConn); ok {
				return hookservice.Serve(cmd.Context(), conn, policy)
			}
		}
		return usage(cmd, errors.New("only systemd runs this command: `gatesync up --service` sets that up"))
	}
	return cmd
}
