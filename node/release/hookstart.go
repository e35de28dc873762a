package release

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/gatesync/gatesync/internal/hook/hookservice"
	"github.com/gatesync/gatesync/internal/hook/sandbox"
	"github.com/gatesync/gatesync/internal/platform"
)

// hookStarter returns the starter of apply and health. Under the service they lose the daemon's
// rights over files, and the hook service runs systemctl for them.
func hookStarter(cfg Config) starter {
	service := hookservice.Client{Socket: cfg.HookSocket, Spare: cfg.spare}
	return func(ctx context.Context, args []string, output *tail) (sandbox.Result, error) {
		ctx = platform.With(ctx, cfg.Host)
		c := sandbox.Command{
			Args: args, Dir: cfg.Path, Env: os.Environ(),
			Launcher: cfg.Launcher, NoFileRights: service.Installed() && !cfg.Hooks.Privileged,
		}
		if !service.Installed() || hookservice.ReloadOf(args) == "" {
			return sandbox.Run(ctx, c, output)
		}
		result, refusal := service.Reload(ctx, args, output)
		if !errors.Is(refusal, hookservice.ErrNotAllowed) {
			return result, refusal
		}
		result, err := sandbox.Run(ctx, c, output) // a polkit rule may allow it
		if result.Exit != "" {
			result.Exit = fmt.Sprintf("%s (%v)", result.Exit, refusal)
		}
		return result, err
	}
}
