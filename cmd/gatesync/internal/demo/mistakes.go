package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
)

// The file in which the mistakes are made, and its versions.
const (
	apiPath  = "synapse-configs/default/api/hello.xml"
	goodAPI  = "<api name=\"hello\" context=\"/hello\"></api>\n"
	typoAPI  = "<api name=\"hello\" context=\"/hello\"></aip>\n"
	wrongAPI = "<api name=\"hello\" context=\"/oops\"></api>\n"
)

// exitHeld is the exit code of `wait` if a change is held.
const exitHeld = 4

// on runs a command for one node.
func (d *demo) on(ctx context.Context, n *node, args ...string) (string, error) {
	return d.gatesync(ctx, append(args, "--data-dir", n.data)...)
}

// list returns the rows that a command prints as JSON.
func list[Row heldRow | copyRow](ctx context.Context, d *demo, n *node, command string) ([]Row, error) {
	out, err := d.on(ctx, n, command, "--json")
	if err != nil {
		return nil, err
	}
	var rows []Row
	if err := json.Unmarshal([]byte(out), &rows); err != nil {
		return nil, fmt.Errorf("read the output of %s: %w", command, err)
	}
	return rows, nil
}

type (
	heldRow struct{ Why string }
	copyRow struct{ ID string }
)

// addCheck gives a node the check that --gateway sets up for WSO2.
func (d *demo) addCheck(ctx context.Context, n *node) error {
	check := strings.Join(lists.Map(d.exe, text.Quote), " ") + " probe synapse {dir}"
	_, err := d.on(ctx, n, "config", "set", "trees.server.hooks.check", check)
	return err
}

// editAPI writes a version on one node, and waits for the cluster.
func (d *demo) editAPI(ctx context.Context, n *node, version string) error {
	if err := n.write(apiPath, []byte(version)); err != nil {
		return err
	}
	_, err := d.on(ctx, n, "wait", "--timeout", stepTimeout.String())
	return err
}

// makeTypo shows that a file which the check refuses stays on its node.
func (d *demo) makeTypo(ctx context.Context) error {
	author := d.nodes[2]
	if err := d.addCheck(ctx, author); err != nil {
		return err
	}
	if err := d.editAPI(ctx, author, goodAPI); err != nil {
		return err
	}

	err := d.editAPI(ctx, author, typoAPI)
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != exitHeld {
		return errors.Join(errors.New("the typo was not held"), err)
	}
	held, err := list[heldRow](ctx, d, author, "held")
	if err != nil {
		return err
	}
	if err := d.awaitFile(ctx, apiPath, []byte(goodAPI), d.nodes[:2]...); err != nil {
		return err
	}

	d.step("gw3 writes a typo: its check refuses it, and the others never get it", 0)
	for _, row := range held {
		d.step("  "+row.Why, 0)
	}
	return d.undo(ctx, author, "discards the typo", "restore")
}

// revertChange shows that any node can undo a change that all nodes have.
func (d *demo) revertChange(ctx context.Context) error {
	if err := d.editAPI(ctx, d.nodes[0], wrongAPI); err != nil {
		return err
	}
	s, err := d.status(ctx, d.nodes[0])
	if err != nil {
		return err
	}

	revision := strconv.FormatUint(s.Revision, 10)
	d.step("gw1 writes a valid but wrong change: all nodes get it as revision "+revision, 0)
	return d.undo(ctx, d.nodes[1], "undoes it on all nodes", "revert", revision)
}

// undo runs a command after which all nodes must have the good version.
func (d *demo) undo(ctx context.Context, n *node, effect string, args ...string) error {
	start := time.Now()
	if _, err := d.on(ctx, n, args...); err != nil {
		return err
	}
	if err := d.awaitFile(ctx, apiPath, []byte(goodAPI), d.nodes...); err != nil {
		return err
	}
	d.step(fmt.Sprintf("`gatesync %s` on %s %s", strings.Join(args, " "), n.name, effect), time.Since(start))
	return nil
}

// dropCopies deletes the saved copies, because `status` warns of a conflict until then.
func (d *demo) dropCopies(ctx context.Context) error {
	for _, n := range d.nodes {
		copies, err := list[copyRow](ctx, d, n, "conflicts")
		if err != nil {
			return err
		}
		for _, saved := range copies {
			if _, err := d.on(ctx, n, "conflicts", "drop", saved.ID); err != nil {
				return err
			}
		}
	}
	d.step("`gatesync conflicts drop` deletes the saved copies", 0)
	return nil
}
