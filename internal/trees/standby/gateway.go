package standby

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/quote"
	"github.com/gatesync/gatesync/internal/host/hookservice"
	"github.com/gatesync/gatesync/internal/host/sandbox"
	"github.com/gatesync/gatesync/internal/kinds/webprobe"
)

// This file runs the health hook and systemctl.

const systemctlTimeout = 20 * time.Second

// programs runs programs with the rights that the daemon has or can get.
type programs struct {
	isService bool // the daemon is the systemd service
	launcher  string
}

// control runs a verb for a unit, and returns its output.
func (m programs) control(ctx context.Context, verb hookservice.Verb, unit string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, systemctlTimeout)
	defer cancel()

	var output bytes.Buffer
	var result sandbox.Result
	var err error
	if service := (hookservice.Client{Socket: hookservice.SwitchSocket}); m.isService && service.Installed() {
		result, err = service.Control(ctx, verb, unit, &output)
	} else {
		result, err = sandbox.Run(ctx, sandbox.Command{Args: verb.Command(unit), Dir: "/", Env: os.Environ()}, &output)
	}

	switch {
	case err != nil:
		return "", fmt.Errorf("systemctl %s %s cannot be run: %w", verb, unit, err)
	case result.Exit != "":
		return "", quote.Failure(fmt.Sprintf("systemctl %s %s has failed (%s): ", verb, unit, result.Exit), output.String())
	}
	return output.String(), nil
}

func (m programs) isHealthy(ctx context.Context, hooks config.Hooks) bool {
	if config.IsURL(hooks.Health) {
		return webprobe.AskHealth(ctx, hooks.Health, hooks.Limit()) == nil
	}

	ctx, cancel := context.WithTimeout(ctx, hooks.Limit())
	defer cancel()
	words, _ := config.CommandWords(hooks.Health) // validated
	command := sandbox.Command{Args: words, Dir: "/", Env: os.Environ(), Launcher: m.launcher, NoFileRights: m.isService && !hooks.Privileged}
	result, err := sandbox.Run(ctx, command, io.Discard)
	return err == nil && result.Exit == ""
}
