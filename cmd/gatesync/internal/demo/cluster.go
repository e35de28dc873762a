package demo

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/host/freeport"
	"github.com/gatesync/gatesync/internal/testbed/gen"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
)

// demo is a cluster of real processes of this program.
type demo struct {
	options Options
	dir     string
	exe     []string
	params  gen.Params
	nodes   []*node
}

// node is a gateway with its data directory, its tree and its daemon.
type node struct {
	name, data, tree string
	port, page       freeport.Reservation // also while the daemon is down
	daemon           *exec.Cmd
	ended            chan struct{} // closed when the daemon has ended
}

func newDemo(o Options) (*demo, error) {
	exe := o.Executable
	if exe == nil {
		self, err := os.Executable()
		if err != nil {
			return nil, fmt.Errorf("find this program: %w", err)
		}
		exe = []string{self}
	}
	dir, err := os.MkdirTemp("", "gatesync-demo-")
	if err != nil {
		return nil, err
	}
	params := gen.Params{Seed: 1, Configs: max(o.Files, MinFiles), Archives: 4, Archive: 512 << 10}
	d := &demo{options: o, dir: dir, exe: exe, params: params}
	for _, name := range []string{"gw1", "gw2", "gw3"} {
		port, err := freeport.Reserve()
		if err != nil {
			return nil, errors.Join(err, d.cleanUp())
		}
		n := &node{name: name, data: filepath.Join(dir, name, "data"), tree: filepath.Join(dir, name, "tree"), port: port}
		d.nodes = append(d.nodes, n)
		if n.page, err = freeport.Reserve(); err != nil {
			return nil, errors.Join(err, d.cleanUp())
		}
		if err := os.MkdirAll(n.tree, 0o755); err != nil {
			return nil, errors.Join(err, d.cleanUp())
		}
	}
	return d, nil
}

// command prepares a process of this program without the user's GATESYNC_ variables.
func (d *demo) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, d.exe[0], slices.Concat(d.exe[1:], args)...)
	cmd.Env = slices.DeleteFunc(slices.Clone(d.options.Environ), func(kv string) bool { return strings.HasPrefix(kv, config.EnvPrefix) })
	return cmd
}

// gatesync runs a command to its end and returns what it printed.
func (d *demo) gatesync(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	var out, errs bytes.Buffer
	cmd := d.command(ctx, args...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		return out.String(), fmt.Errorf("gatesync %s: %w: %s", args[0], err, strings.TrimSpace(errs.String()))
	}
	return out.String(), nil
}

// start starts the daemon of a node and waits until it answers.
func (d *demo) start(ctx context.Context, n *node) error {
	log, err := os.OpenFile(n.log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := d.command(context.WithoutCancel(ctx), "run", "--data-dir", n.data)
	cmd.Stdout, cmd.Stderr = log, log
	// In its own process group, so that Ctrl-C only ends the demo, which then stops the daemons.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	if err := cmd.Start(); err != nil {
		return err
	}
	n.daemon, n.ended = cmd, make(chan struct{})
	go func() {
		_ = cmd.Wait() // how it ended is in its log
		close(n.ended)
	}()
	var exited error
	err = d.poll(ctx, 25*time.Millisecond, func() error {
		if await.IsClosed(n.ended) {
			exited = fmt.Errorf("the daemon of %s exited during startup", n.name)
			return nil // there is nothing left to wait for
		}
		_, err := d.status(ctx, n)
		return err
	})
	return errors.Join(exited, err)
}

func (n *node) addr() string            { return n.port.Addr.String() }
func (n *node) log() string             { return filepath.Join(filepath.Dir(n.data), "log") }
func (n *node) file(path string) string { return filepath.Join(n.tree, filepath.FromSlash(path)) }
func (n *node) signal(sig os.Signal)    { _ = n.daemon.Process.Signal(sig) } // it may have ended
func (n *node) kill()                   { n.signal(syscall.SIGKILL); <-n.ended; n.daemon = nil }

func (n *node) write(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(n.file(path)), 0o755); err != nil {
		return err
	}
	return os.WriteFile(n.file(path), data, 0o644)
}

// digest reads the tree from the disk, and so does not rely on what gatesync reports.
func (n *node) digest() (d manifest.Digest, files int, err error) {
	h := manifest.NewHasher()
	err = filepath.WalkDir(n.tree, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, _ := filepath.Rel(n.tree, path) // below tree
		if e.IsDir() && rel == manifest.MarkerDir {
			return fs.SkipDir
		}
		fmt.Fprintf(h, "%q %v\n", rel, e.Type())
		if !e.Type().IsRegular() {
			return nil
		}
		files++
		b, err := os.ReadFile(path)
		if err == nil {
			fmt.Fprintf(h, "%s\n", manifest.DigestOf(b))
		}
		return err
	})
	return h.Digest(), files, err
}

func (d *demo) status(ctx context.Context, n *node) (status.Status, error) {
	var s status.Status
	out, err := d.gatesync(ctx, "status", "--json", "--data-dir", n.data)
	if out == "" {
		return s, err
	}
	return s, json.Unmarshal([]byte(out), &s)
}

// awaitMembers waits until the first node knows that all nodes vote. With current, they must also have all revisions
// with their content. The nodes exchange that once a second.
func (d *demo) awaitMembers(ctx context.Context, current bool) error {
	return d.poll(ctx, 25*time.Millisecond, func() error {
		s, err := d.status(ctx, d.nodes[0])
		if err == nil && (s.VotersAlive != len(d.nodes) || s.Leader == "") {
			return fmt.Errorf("%d of %d voters are online", s.VotersAlive, len(d.nodes))
		}
		for _, m := range s.Members {
			if current && (m.Applied < s.Revision || m.Missing > 0) {
				return fmt.Errorf("%s reports revision %d and lacks %s", m.Name, m.Applied, text.Plural(m.Missing, "blob"))
			}
			unsettled := m.Held+m.Conflicts > 0 || m.Unready != "" || m.Loading
			if current && unsettled {
				return fmt.Errorf("%s does not report yet that all is well", m.Name)
			}
		}
		return err
	})
}

// awaitEqual waits until the trees of these nodes are equal.
func (d *demo) awaitEqual(ctx context.Context, nodes ...*node) error {
	return d.poll(ctx, 25*time.Millisecond, func() error {
		first, _, err := nodes[0].digest()
		for _, n := range nodes[1:] {
			if err != nil {
				return err
			}
			var digest manifest.Digest
			if digest, _, err = n.digest(); err == nil && digest != first {
				err = fmt.Errorf("%s and %s differ", n.name, nodes[0].name)
			}
		}
		return err
	})
}

// awaitFile waits until a file has this content on all given nodes.
func (d *demo) awaitFile(ctx context.Context, path string, want []byte, nodes ...*node) error {
	return d.poll(ctx, time.Millisecond, func() error {
		for _, n := range nodes {
			if have, err := os.ReadFile(n.file(path)); err != nil || !bytes.Equal(have, want) {
				return errors.Join(fmt.Errorf("%s does not have %s", n.name, path), err)
			}
		}
		return nil
	})
}

// poll calls ok at this interval until it returns nil. Checks that read whole trees use
// longer intervals, so that they do not slow down what they measure.
func (d *demo) poll(ctx context.Context, interval time.Duration, ok func() error) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return await.Success(ctx, interval, ok)
}

func (d *demo) printf(format string, args ...any) { fmt.Fprintf(d.options.Out, format+"\n", args...) }

func (d *demo) step(what string, took time.Duration) {
	shown := ""
	if took > 0 {
		shown = text.Duration(took)
	}
	d.printf("%9s  %s", shown, what)
}

// withLogs adds the last lines of the daemons' logs to an error.
func (d *demo) withLogs(err error) error {
	for _, n := range d.nodes {
		b, _ := os.ReadFile(n.log())
		lines := strings.Split(strings.TrimSpace(string(b)), "\n")
		err = fmt.Errorf("%w\n--- %s\n%s", err, n.name, strings.Join(lines[max(0, len(lines)-10):], "\n"))
	}
	return err
}

// cleanUp stops the daemons, releases their ports and removes the directory.
func (d *demo) cleanUp() error {
	for _, n := range d.nodes {
		n.port.Release()
		n.page.Release()
		if n.daemon != nil {
			n.signal(syscall.SIGTERM)
		}
	}
	var errs []error
	for _, n := range d.nodes {
		if n.daemon == nil {
			continue
		}
		select {
		case <-n.ended:
			if code := n.daemon.ProcessState.ExitCode(); code != 0 {
				errs = append(errs, fmt.Errorf("the daemon of %s ended with exit code %d", n.name, code))
			}
		case <-time.After(stepTimeout):
			errs = append(errs, fmt.Errorf("the daemon of %s did not end in time", n.name))
			n.kill()
		}
	}
	return errors.Join(append(errs, os.RemoveAll(d.dir))...)
}
