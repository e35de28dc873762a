package main

import (
	"os"
	"os/exec"
	"strings"
)

// unison runs against its own server, which keeps a second archive.
var unison = program{"unison", []string{"unison", "unison"}, func(b *sandbox, count int) (*copies, error) {
	c, err := b.newCopies(count)
	if err != nil {
		return nil, err
	}
	at := func(name string, args ...string) (*exec.Cmd, error) {
		home, err := b.sub(name)
		cmd := exec.CommandContext(b.ctx, "unison", args...)
		cmd.Env = append(os.Environ(), "UNISON="+home, "HOME="+home)
		return cmd, err
	}
	addr := b.addr()
	_, port, _ := strings.Cut(addr, ":")
	server, err := at("server", "-host", "127.0.0.1", "-socket", port)
	if err != nil {
		return nil, err
	}
	if _, err := b.start(server); err != nil {
		return nil, err
	}
	if err := b.listens(addr); err != nil {
		return nil, err
	}
	c.sync = func(int) error {
		cmd, err := at("client", c.source, "socket://"+addr+"/"+c.roots[0], "-batch", "-auto", "-times", "-silent", "-confirmbigdel=false")
		if err == nil {
			_, err = b.runCmd(cmd)
		}
		return err
	}
	c.again = func() error { return c.sync(1) }
	return c, nil
}}
