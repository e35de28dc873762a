package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/node/status"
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
	switch {
	case grpcstatus.Code(err) == codes.Unimplemented:
		return a.load(nil)
	case err != nil:
		return cfg, err
	case len(res.GetConfig()) == 0:
		return a.olderDaemonConfig(res)
	}
	if err := json.Unmarshal(res.GetConfig(), &cfg); err != nil {
		return cfg, fmt.Errorf("the daemon's settings cannot be read; if it has another version, restart it: %w", err)
	}
	cfg.DataDir = a.dataDir // the daemon may have another working directory
	return cfg, nil
}

// olderDaemonConfig returns the settings file with the limits of a daemon that lists its settings only as text.
func (a *app) olderDaemonConfig(res *pb.SettingsResponse) (config.Config, error) {
	var listed status.Settings
	if err := json.Unmarshal(res.GetJson(), &listed); err != nil {
		return config.Config{}, fmt.Errorf("the daemon's settings cannot be read: %w", err)
	}
	limits := map[string]string{}
	for _, s := range listed.InForce {
		if s.Key == "limit" || strings.HasPrefix(s.Key, "guard.") {
			limits[s.Key] = s.Value
		}
	}
	return a.load(limits)
}
