package cli

import (
	"context"
	"errors"

	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

var errOwnSettings = errors.New("--node " + onlyReads + ": run the command on that machine")

const onlyReads = "only reads, because no member may change the settings of another"

// showSettings calls show with the settings of each chosen node.
func (a *app) showSettings(ctx context.Context, on nodeChoice, show func(*app, status.Settings) error) error {
	here := func(ctx context.Context, fn nodeFunc) error { return fn(ctx, nil) } // settings needs no daemon
	return a.onNodes(ctx, on, here, func(ctx context.Context, a *app, c pb.LocalClient) (err error) {
		var s status.Settings
		if a.otherNode == "" {
			s, err = a.settings(ctx, false)
		} else {
			s, err = client.Decode[status.Settings](c.Settings(ctx, &pb.SettingsRequest{ForMember: true}))
		}
		if err != nil {
			return err
		}
		return show(a, s)
	})
}
