package api

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/api/remote"
	"github.com/gatesync/gatesync/internal/base/redact"
	"github.com/gatesync/gatesync/node/local"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// settingsForMember answers `gatesync config --node`. It passes on no error text, because that may quote the settings file.
func (s *localService) settingsForMember(ctx context.Context) (*pb.SettingsResponse, error) {
	const there = "`gatesync config` says why"
	r, err := s.cfg.Settings(false)
	if err != nil {
		return nil, refused("the settings cannot be read: %s", there)
	}

	r.InForce = withoutCommands(r.InForce)
	if r.Refused != "" {
		r.Refused = there
	}
	b, err := settingsJSON(ctx, r)
	return &pb.SettingsResponse{Json: b}, err
}

// withoutCommands hides the values that are command lines or URLs, because they may contain a credential in any form.
func withoutCommands(all []config.Setting) []config.Setting {
	all = slices.Clone(all)
	for i, x := range all {
		isHook := func(name string) bool { return strings.HasSuffix(x.Key, ".hooks."+name) }
		if x.Value != x.Default && (x.Key == "ssh" || slices.ContainsFunc([]string{"check", "apply", "health", "switch"}, isHook)) {
			all[i].Value = "(shown only on its node)"
		}
	}
	return all
}

// settingsJSON encodes settings for the caller. Another node gets no passwords of URLs.
func settingsJSON(ctx context.Context, settings any) ([]byte, error) {
	b, err := json.Marshal(settings)
	if _, onSocket := local.CallerUID(ctx); onSocket || remote.ActorOf(ctx).Node == "" {
		return b, err
	}
	return redact.PasswordsInJSON(b), err
}
