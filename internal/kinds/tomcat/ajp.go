package tomcat

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"

	"github.com/prometheus/procfs"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds/kind"
)

// This file has the health hook of a Tomcat that speaks only AJP.

// ProbeAJP returns an error unless the Connector at an address of this machine answers a ping, as mod_jk sends it. That needs no secret.
func ProbeAJP(ctx context.Context, address string) error {
	conn, err := platform.From(ctx).DialOwn(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline() // zero is none
	if err := conn.SetDeadline(deadline); err != nil {
		return err
	}

	// Each packet has two bytes for its direction, its length, and its type.
	ping, pong := []byte{0x12, 0x34, 0, 1, 10}, []byte{'A', 'B', 0, 1, 9}
	if _, err := conn.Write(ping); err != nil {
		return err
	}
	got := make([]byte, len(pong))
	if _, err := io.ReadFull(conn, got); err != nil {
		return fmt.Errorf("%s does not answer a ping of AJP: %w", address, err)
	}
	if !bytes.Equal(got, pong) {
		return fmt.Errorf("%s does not speak AJP", address)
	}
	return nil
}

// ajpHook returns the health hook if Tomcat has a Connector for AJP and none for HTTP, or else "".
func (c serverConf) ajpHook(program string) string {
	if len(c.urls) > 0 || len(c.ajp) == 0 {
		return ""
	}
	return kind.Command(program, "probe", "ajp", c.ajp[0])
}

// PresentHealth implements kind.Judging. Earlier versions have given no hook to a Tomcat with only AJP.
func (Gateway) PresentHealth(t config.Tree) string {
	if t.Hooks.Health != "" || t.Hooks.HealthAfter == 0 {
		return t.Hooks.Health
	}

	self, _ := os.Executable() // then the search path decides
	tomcat := findInstallation(system.Machine{Proc: procfs.DefaultMountPoint}, []string{t.Link, t.Path}, installation{})
	return tomcat.conf.ajpHook(cmp.Or(self, "gatesync"))
}
