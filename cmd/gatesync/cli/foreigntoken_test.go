package cli

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/vhost"
	"github.com/gatesync/gatesync/transport"
)

func TestAForeignTokenIsRefusedAtTheOwnClustersAddress(t *testing.T) {
	vhost.Test(t, testAForeignTokenIsRefusedAtTheOwnClustersAddress)
}

func testAForeignTokenIsRefusedAtTheOwnClustersAddress(t testing.TB) {
	s := newSecretTrial(t)
	s.up()
	own := strings.TrimSpace(s.command("token").out)
	s.eventually("the join", func() error { return says(s.join("gw2", "GATESYNC_TOKEN="+own), exitDone, "joined") })
	ca, _, caErr := transport.NewCA("c-other")
	foreign, err := transport.NewToken(ca)
	if err := errors.Join(caErr, err); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"gw1", "gw2"} {
		a, f := &app{dataDir: s.path(name)}, &upFlags{members: []string{s.addr}}
		a.Stderr, f.token = io.Discard, own
		if err := a.resume(t.Context(), f); err != nil {
			t.Errorf("%s with a token of its cluster: %v", name, err)
		}
		f.token = foreign.String()
		s.eventually(name+" refuses the token", func() error { // a member that answers too slowly is no evidence
			if err := a.resume(t.Context(), f); err == nil || !strings.Contains(err.Error(), "another cluster") {
				return errors.Join(errors.New("no refusal"), err)
			}
			return nil
		})
	}
}
