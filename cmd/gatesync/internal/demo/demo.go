package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/testbed/gen"
)

// MinFiles is the number of files that the steps need.
const MinFiles = 30

// Options are the inputs of a demo.
type Options struct {
	Executable []string // the command line that starts gatesync; nil is this program
	Environ    []string
	Out        io.Writer // receives a line for each step
	Files      int       // approximate number of files in the tree; raised to MinFiles
	Keep       bool      // leave the nodes running until the context ends
}

// Run runs the demo, then stops the daemons and removes their files.
func Run(ctx context.Context, o Options) (err error) {
	d, err := newDemo(o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.cleanUp()) }()
	if err := d.play(ctx); err != nil {
		if ctx.Err() != nil {
			return ctx.Err() // the step failed because its command was ended
		}
		return d.withLogs(err)
	}
	if o.Keep {
		d.printf("\nthe nodes continue to run; try them from another terminal:")
		for _, n := range d.nodes {
			s, err := d.status(ctx, n)
			if err != nil {
				return err
			}
			d.printf("  %s: %s, with its page at http://%s/", n.name, n.tree, s.HTTP)
		}
		d.printf("  gatesync status --data-dir %s --watch\npress Ctrl-C to stop them and remove everything", d.nodes[0].data)
		<-ctx.Done()
	} else {
		d.printf("\nthe nodes and their files are now removed; to try commands on them, run the demo with --keep")
	}
	return nil
}

// stepTimeout is the limit of each step. A step that takes longer has failed.
const stepTimeout = 60 * time.Second

// play runs all steps of the demo.
func (d *demo) play(ctx context.Context) error {
	d.printf("three nodes on this machine, in %s", d.dir)
	for _, step := range []func(context.Context) error{
		d.makeCluster, d.fillTree, d.editEverywhere, d.collide, d.killOne, d.restartOne,
		d.makeTypo, d.revertChange, d.dropCopies, d.compare,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (d *demo) makeCluster(ctx context.Context) error {
	start := time.Now()
	first := d.nodes[0]
	for _, n := range d.nodes {
		args := []string{"init"}
		if n != first {
			token, err := d.gatesync(ctx, "token", "--data-dir", first.data)
			if err != nil {
				return err
			}
			args = []string{"join", first.addr(), "--token", strings.TrimSpace(token)}
		}
		args = append(args, "--data-dir", n.data, "--name", n.name, "--listen", n.addr(), "--http", n.page.Addr.String())
		args = append(args, "--tree", "server="+n.tree)
		if _, err := d.gatesync(ctx, args...); err != nil {
			return err
		}
		if err := d.start(ctx, n); err != nil {
			return err
		}
	}
	if err := d.awaitMembers(ctx, false); err != nil {
		return err
	}
	d.step("gw1 creates a cluster, gw2 and gw3 join it, and all three vote", time.Since(start))
	return nil
}

func (d *demo) fillTree(ctx context.Context) error {
	count, bytes, err := gen.WriteTo(d.nodes[0].tree, gen.Tree(d.params))
	if err != nil {
		return err
	}
	start := time.Now()
	return d.endStep(ctx, d.nodes, start, fmt.Sprintf("a gateway's tree appears on gw1 (%s, %s), and the others have all of it",
		text.Plural(count, "file"), text.Size(bytes)))
}

func (d *demo) editEverywhere(ctx context.Context) error {
	for i, n := range d.nodes {
		f := gen.Config(d.params, i)
		edited := gen.Edit(f, 1)
		if err := n.write(f.Path, edited.Data); err != nil {
			return err
		}
		start := time.Now()
		if err := d.awaitFile(ctx, f.Path, edited.Data, d.nodes...); err != nil {
			return err
		}
		d.step(fmt.Sprintf("%s edits %s, and the others have the new version", n.name, f.Path), time.Since(start))
	}
	return nil
}

// collide writes the same file on two nodes at the same time.
func (d *demo) collide(ctx context.Context) error {
	path := gen.Config(d.params, 5).Path
	start := time.Now()
	for _, n := range d.nodes[:2] {
		if err := n.write(path, []byte("<!-- written on "+n.name+" --><sequence/>\n")); err != nil {
			return err
		}
	}
	if err := d.awaitEqual(ctx, d.nodes...); err != nil {
		return err
	}
	took := time.Since(start)
	content, err := os.ReadFile(d.nodes[2].file(path))
	if err != nil {
		return err
	}
	winner := strings.Fields(string(content) + " - - - ?")[3]
	kept := ""
	for _, n := range d.nodes[:2] {
		if out, err := d.gatesync(ctx, "conflicts", "--data-dir", n.data); err == nil && strings.Contains(out, path) {
			kept = ", and the other version is a saved copy on " + n.name
		}
	}
	d.step(fmt.Sprintf("gw1 and gw2 write the same file at the same time: all nodes get the text of %s%s", winner, kept), took)
	return nil
}

func (d *demo) killOne(ctx context.Context) error {
	last := d.nodes[2]
	last.kill()
	d.step("gw3 is killed (SIGKILL)", 0)
	start := time.Now()
	for i := 10; i < MinFiles; i++ {
		f := gen.Config(d.params, i)
		n := d.nodes[i%2]
		var err error
		if i%5 == 0 {
			err = os.Remove(n.file(f.Path))
		} else {
			err = n.write(f.Path, gen.Edit(f, 2).Data)
		}
		if err != nil {
			return err
		}
	}
	if err := d.nodes[0].write("new/while-gw3-was-down.xml", []byte("<new/>\n")); err != nil {
		return err
	}
	return d.endStep(ctx, d.nodes[:2], start, "gw1 and gw2 continue with 16 edits, 4 deletions and 1 new file, and have equal trees")
}

func (d *demo) restartOne(ctx context.Context) error {
	start := time.Now()
	if err := d.start(ctx, d.nodes[2]); err != nil {
		return err
	}
	return d.endStep(ctx, d.nodes, start, "gw3 starts again and has caught up")
}

func (d *demo) compare(ctx context.Context) error {
	if _, err := d.gatesync(ctx, "wait", "--data-dir", d.nodes[0].data); err != nil {
		return err
	}
	digest, files, err := d.nodes[0].digest()
	if err != nil {
		return err
	}
	d.step(fmt.Sprintf("all three trees are equal: %s, digest %s", text.Plural(files, "file"), digest.Short()), 0)
	if err := d.awaitMembers(ctx, true); err != nil {
		return err
	}
	out, err := d.gatesync(ctx, "status", "--data-dir", d.nodes[0].data)
	if err != nil {
		return err
	}
	d.printf("\n$ gatesync status --data-dir %s\n%s", d.nodes[0].data, strings.TrimRight(out, "\n"))
	return nil
}

// endStep waits until the nodes have equal trees, and prints the step.
func (d *demo) endStep(ctx context.Context, nodes []*node, start time.Time, what string) error {
	if err := d.awaitEqual(ctx, nodes...); err != nil {
		return err
	}
	d.step(what, time.Since(start))
	return nil
}
