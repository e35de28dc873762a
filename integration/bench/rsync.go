package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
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
					_, err := b.run("rsync", append(append(append([]string{"-a", "--delete", "--sockopts=TCP_NODELAY"}, flags...), more...), c.source+"/", url)...)
					return err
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

// serveRsync starts a daemon that has each directory as a module, and returns their URLs.
func (b *sandbox) serveRsync(dirs []string) (urls []string, err error) {
	addr := b.addr()
	_, port, _ := strings.Cut(addr, ":")
	// Without the option, its two ends wait for each other's delayed acknowledgements.
	conf := "socket options = TCP_NODELAY\nuse chroot = no\nreverse lookup = no\nlog file = /dev/null\n"
	for i, dir := range dirs {
		conf += fmt.Sprintf("[m%d]\npath = %s\nread only = no\nuid = %d\ngid = %d\n", i, dir, os.Getuid(), os.Getgid())
		urls = append(urls, fmt.Sprintf("rsync://%s/m%d/", addr, i))
	}
	file, err := b.file("rsyncd.conf", conf, 0o644)
	if err != nil {
		return nil, err
	}
	if _, err := b.start(exec.Command("rsync", "--daemon", "--no-detach", "--address=127.0.0.1", "--port="+port, "--config="+file)); err != nil {
		return nil, err
	}
	return urls, b.listens(addr)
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
