package guides

import (
	"os"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/booted"
)

// The other tests are only worth something if the hosts behave like separate machines.
func TestHostsAreSeparateMachines(t *testing.T) {
	t.Parallel()
	network := booted.Start(t, 2)
	gw1, gw2 := network.Hosts[0], network.Hosts[1]
	if r := gw1.RunAs(booted.User, "! touch /etc/only-gw1 2>/dev/null; sudo touch /{etc,run,shared}/only-gw1; hostname"); r.Output != "gw1\n" {
		t.Fatal(r)
	}
	if _, err := os.Stat("/etc/only-gw1"); err == nil {
		t.Error("a host has written to this machine's disk")
	}
	gw2.Must(t, "test ! -e /etc/only-gw1; test -e /shared/only-gw1")
	gw1.Reboot(t)
	gw1.Must(t, "test -e /etc/only-gw1; test ! -e /run/only-gw1; systemctl is-system-running")
	gw2.Must(t, "{ : </dev/tcp/gw1/1; } 2>&1 | grep refused")
}
