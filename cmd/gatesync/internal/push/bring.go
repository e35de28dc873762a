package push

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/agent"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/fallback/target"
)

// bringRoute returns the route over ssh to a host that may lack gatesync. The last word of RemoteBinary
// is the program to prefer. The words before it, such as sudo, also run the brought program.
func (o Options) bringRoute(so target.SSHOptions) (dialer, error) {
	words, err := config.CommandWords(cmp.Or(o.RemoteBinary, "gatesync"))
	if err != nil {
		return nil, fmt.Errorf("with --bring-program, the remote program %q %w", o.RemoteBinary, err)
	}
	reserve, err := config.ParseSize(cmp.Or(o.Reserve, config.Default().FreeReserve.String()))
	if err != nil {
		return nil, fmt.Errorf("--remote-free-reserve: %w", err)
	}
	prefix, installed := words[:len(words)-1], words[len(words)-1]
	launcher := agent.Launcher{
		Program: agent.Self, Installed: installed, DryRun: o.Push.DryRun, Reserve: int64(reserve), Limit: o.Push.Limit,
	}
	so.Launcher = slices.Concat(prefix, launcher.Command())
	return func(ctx context.Context) (connection, error) {
		conn, err := o.To.SSH.Dial(ctx, so)
		if err != nil {
			return connection{}, err
		}
		process, err := launcher.Start(ctx, conn)
		switch {
		case err == nil && process.Path == "":
			return connection{stream: process.Stream, end: conn.Explain}, nil
		case err == nil:
			program := shellLine(slices.Concat(prefix, []string{process.Path}))
			return connection{stream: process.Stream, end: conn.Explain, brought: program}, nil
		case errors.Is(err, agent.ErrNoShell):
			err = conn.Explain(&target.NoTargetError{Err: io.ErrUnexpectedEOF})
			if len(prefix) > 0 {
				err = fmt.Errorf("%w (with --bring-program, %s must be allowed to run sh)", err, prefix[0])
			}
			return connection{}, err
		}
		return connection{}, fmt.Errorf("cannot bring the program to %s: %w", o.To.SSH.Host, conn.Explain(err))
	}, nil
}
