package api

import (
	"context"
	"encoding/json"

	"github.com/gatesync/gatesync/internal/base/redact"
	"github.com/gatesync/gatesync/internal/remote"
	"github.com/gatesync/gatesync/node/local"
)

// settingsJSON encodes settings for the caller. Another node gets no passwords of URLs.
func settingsJSON(ctx context.Context, settings any) ([]byte, error) {
	b, err := json.Marshal(settings)
	if _, onSocket := local.CallerUID(ctx); onSocket || remote.ActorOf(ctx).Node == "" {
		return b, err
	}
	return redact.PasswordsInJSON(b), err
}
