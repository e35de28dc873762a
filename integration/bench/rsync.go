package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sync/errgroup"
)

// rsync sends the directory to a daemon for each copy, all at once.
func rsync(name string, flags ...string) program {
	return program{name, []string{"rsync", "rsync"}, func(b *sandbox, count int) (*copies, error) {
		c, err := b.newCopies(count)
		if err != nil {
			return nil, err
		}
		urls, err := b.serveRsync(c.roots)
		if err != nil {
			return nil, err
		}
		send := func(count int, more ...string) error {
			var all errgroup.Group
			for _, url := range urls[:count] {
				all.Go(func() error {
					args := slices.Concat([]string{"-a", "--delete", "--sockopts=TCP_NODELAY"}, flags, more, []string{c.source + "/", url})
					return b.host(0).do(func() error {
						_, err := b.run("rsync", args...)
						return err
					})
				})
			}
			return all.Wait()
		}
		c.sync = func(count int) error { return send(count) }
		if len(flags) == 0 {
			c.again = func() error { return send(1) }
			c.verify = func() error { return send(1, "-c") }
			c.verifyTree = c.verify
		}
		return c, nil
	}}
}

// thenFlush is a program after which the whole disk is flushed once. That is the cheapest way to a
// durable copy.
func thenFlush(name string, p program) program {
	return program{name, p.needs, func(b *sandbox, count int) (*copies, error) {
		c, err := p.open(b, count)
		if err != nil {
			return nil, err
		}
		return &copies{source: c.source, roots: c.roots, sync: func(count int) error {
			defer syscall.Sync()
			return c.sync(count)
		}}, nil
	}}
}

// serveRsync serves each copy on its host, and returns their URLs.
func (b *sandbox) serveRsync(dirs []string) (urls []string, err error) {
	for i, dir := range dirs {
		h := b.host(i + 1)
		addr := b.addrOn(h)
		if err := h.do(func() error { return b.startRsync(addr, dir) }); err != nil {
			return nil, err
		}
		urls = append(urls, fmt.Sprintf("rsync://%s/copy/", addr))
	}
	return urls, nil
}

// startRsync starts a daemon that has a directory as its module.
func (b *sandbox) startRsync(addr, dir string) error {
	ip, port, _ := strings.Cut(addr, ":")
	// Without the option, its two ends wait for each other's delayed acknowledgements.
	conf := "socket options = TCP_NODELAY\nuse chroot = no\nreverse lookup = no\nlog file = /dev/null\n"
	conf += fmt.Sprintf("[copy]\npath = %s\nread only = no\nuid = %d\ngid = %d\n", dir, os.Getuid(), os.Getgid())
	file, err := b.file("rsyncd"+port+".conf", conf, 0o644)
	if err != nil {
		return err
	}
	if _, err := b.start(exec.Command("rsync", "--daemon", "--no-detach", "--address="+ip, "--port="+port, "--config="+file)); err != nil {
		return err
	}
	return b.listens(addr)
}

// listens waits until a server accepts connections.
func (b *sandbox) listens(addr string) error {
	return b.until("a server listens", func() error {
		c, err := net.Dial("tcp", addr)
		if err == nil {
			_ = c.Close()
		}
		return err
	})
}
