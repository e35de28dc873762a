package cli

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/gatesync/gatesync/config"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// configInForce returns the settings of the daemon. If no daemon answers, the settings file and the
// variables of this command count.
func (a *app) configInForce(ctx context.Context) (config.Config, error) {
	if !a.daemonAnswers(ctx) {
		return a.load(nil)
	}
	return a.daemonConfig(ctx, a.ask())
}

// daemonConfig returns the settings with which a daemon runs, without the cluster's rules.
func (a *app) daemonConfig(ctx context.Context, c pb.LocalClient) (cfg config.Config, err error) {
	res, err := c.Settings(ctx, &pb.SettingsRequest{ConfigOnly: true})
	if err != nil {
		return cfg, err
	}
	if err := json.Unmarshal(res.GetConfig(), &cfg); err != nil {
		return cfg, fmt.Errorf("the daemon's settings cannot be read; if it has another version, restart it: %w", err)
	}
	cfg.DataDir = a.dataDir // the daemon may have another working directory
	return cfg, nil
}
