package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/local"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// node is a gatesync daemon with its tree.
type node struct {
	b                  *sandbox
	binary, data, tree string
	name, addr, http   string
	daemon             *daemon
}

// gatesync is a cluster with a node for the source and one for each copy.
func gatesync(name, binary string) program {
	return program{name, nil, func(b *sandbox, count int) (*copies, error) {
		c, err := b.newCopies(count)
		if err != nil {
			return nil, err
		}
		nodes, err := newCluster(b, binary, append([]string{c.source}, c.roots...))
		if err != nil {
			return nil, err
		}
		first, other := nodes[0], nodes[1]
		c.settle = func() error { return first.quiet("wait", "--timeout", "10m") }
		c.again = func() error { return first.ask("resync") }
		c.verify = func() error { return first.ask("verify") }
		c.verifyTree = func() error { return first.ask("verify", "--tree", "server") }
		c.status = func() error { return first.ask("status", "--json") }
		c.leave = func() error { b.stop(other.daemon, syscall.SIGTERM); return nil }
		c.back = other.start
		c.store = first.data
		return c, nil
	}}
}

// newCluster starts a node for each tree and waits until all of them take part.
func newCluster(b *sandbox, binary string, trees []string) (nodes []*node, err error) {
	for i, tree := range trees {
		name := fmt.Sprint("gw", i+1)
		n := &node{b: b, binary: binary, data: filepath.Join(b.dir, name), tree: tree, name: name, addr: b.addr(), http: b.addr()}
		args := []string{"init"}
		if i > 0 {
			out, err := b.runCmd(nodes[0].command("token"))
			if err != nil {
				return nil, err
			}
			args = []string{"join", nodes[0].addr, "--token", string(regexp.MustCompile(`\bgs1-\S+`).Find(out))}
		}
		if err := n.ask(args[0], append(args[1:], "--name", name, "--listen", n.addr, "--tree", "server="+tree)...); err != nil {
			return nil, err
		}
		if err := n.start(); err != nil {
			return nil, err
		}
		nodes = append(nodes, n)
	}
	return nodes, b.until("all nodes take part", func() error { return complete(nodes) })
}

// complete returns an error until the first node sees all members, and an odd number of voters.
func complete(nodes []*node) error {
	out, err := nodes[0].b.runCmd(nodes[0].command("status", "--json"))
	var s struct {
		Members []struct{ Alive, Votes bool }
	}
	if err = errors.Join(err, json.Unmarshal(out, &s)); err != nil {
		return err
	}
	alive, votes := 0, 0
	for _, m := range s.Members {
		if m.Alive {
			alive++
		}
		if m.Votes {
			votes++
		}
	}
	if alive != len(nodes) || votes < min(len(nodes)-1|1, 5) {
		return fmt.Errorf("%d members live, %d vote", alive, votes)
	}
	return nil
}

func (n *node) command(verb string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(n.b.ctx, n.binary, append([]string{verb, "--data-dir", n.data}, args...)...)
	cmd.Env = append(os.Environ(), "GATESYNC_HTTP="+n.http, "GATESYNC_FREE_RESERVE=1MB")
	return cmd
}

func (n *node) ask(verb string, args ...string) error {
	_, err := n.b.runCmd(n.command(verb, args...))
	return err
}

// quiet runs a command whose processor time does not count.
func (n *node) quiet(verb string, args ...string) error {
	if out, err := n.command(verb, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", verb, err, out)
	}
	return nil
}

// start starts the daemon and returns once its socket exists.
func (n *node) start() (err error) {
	if n.daemon, err = n.b.start(n.command("run")); err != nil {
		return err
	}
	return n.b.until(n.name+" answers", func() error {
		conn, err := local.Dial(n.b.ctx, n.data)
		if err == nil {
			err = conn.Close()
		}
		return err
	})
}

// gatesyncLog proposes changes through the sockets of three nodes.
func gatesyncLog(name, binary string) replicatedLog {
	return replicatedLog{name, nil, func(b *sandbox) (clients, error) {
		c, err := b.newCopies(2)
		if err != nil {
			return nil, err
		}
		nodes, err := newCluster(b, binary, append([]string{c.source}, c.roots...))
		if err != nil {
			return nil, err
		}
		var conns []*grpc.ClientConn
		for _, n := range nodes {
			conn, err := local.Dial(b.ctx, n.data)
			if err != nil {
				return nil, err
			}
			context.AfterFunc(b.ctx, func() { _ = conn.Close() })
			conns = append(conns, conn)
		}
		return func(i int) write {
			client := pb.NewLocalClient(conns[i%len(conns)])
			change := manifest.Change{Path: manifest.Path(fmt.Sprintf("client%d.xml", i)), New: manifest.Entry{Kind: manifest.File}}
			return func(content []byte) error {
				res, err := local.Propose(b.ctx, client, local.Proposal{Tree: "server", Changes: []local.Change{{Change: change, Content: bytes.NewReader(content)}}})
				if err == nil && len(res.Refused) > 0 {
					err = fmt.Errorf("refused: %+v", res.Refused)
				}
				change.Expect = res.Revision
				return err
			}
		}, nil
	}}
}
