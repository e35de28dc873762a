package main

import (
	"fmt"
	"os/exec"
)

// lsyncd starts an rsync for each copy after each event, without its usual delay.
var lsyncd = program{"lsyncd", []string{"lsyncd", "lsyncd", "rsync", "rsync"}, func(b *sandbox, count int) (*copies, error) {
	c, err := b.newCopies(count)
	if err != nil {
		return nil, err
	}
	urls, err := b.serveRsync(c.roots)
	if err != nil {
		return nil, err
	}
	conf := "settings { nodaemon = true, insist = true, inotifyMode = \"CloseWrite or Modify\" }\n"
	for _, url := range urls {
		conf += fmt.Sprintf("sync { default.rsync, source = %q, target = %q, delay = 0, rsync = { archive = true, _extra = { \"--sockopts=TCP_NODELAY\" } } }\n", c.source, url)
	}
	file, err := b.file("lsyncd.conf", conf, 0o644)
	if err != nil {
		return nil, err
	}
	_, err = b.start(exec.Command("lsyncd", "-nodaemon", file))
	return c, err
}}
