package client

import (
	"testing"

	"github.com/gatesync/gatesync/node/status"
)

// The old CA is dropped by force only if no living member still needs it.
func TestOnlyOfflineRemain(t *testing.T) {
	for _, tt := range []struct {
		name string
		now  *status.CAChange
		want bool
	}{
		{"complete", nil, false},
		{"a living member has no new certificate", &status.CAChange{Step: "renew", Waits: []string{"gw1"}, Dead: []string{"gw2"}}, false},
		{"the new CA does not sign yet", &status.CAChange{Step: "trust", Dead: []string{"gw2"}}, false},
		{"only a member that is down", &status.CAChange{Step: "renew", Dead: []string{"gw2"}}, true},
	} {
		if got := onlyOfflineRemain(tt.now); got != tt.want {
			t.Errorf("%s: %v", tt.name, got)
		}
	}
}
