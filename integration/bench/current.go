package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/gatesync/gatesync/internal/testbed/gen"
)

// These programs reach the copy through a real sshd.
const (
	plainOverSSH = "rsync over ssh"
	syncOverSSH  = "rsync over ssh, sync"
	fsyncOverSSH = "rsync --fsync over ssh"
	pushOverSSH  = "push over ssh"
)

// currentScenarios measure the time until a gateway has the current files on its disk: an empty machine, and one after an outage.
func currentScenarios(c corpora, binary, base string) []scenario {
	programs := []program{
		thenFlush(syncOverSSH, rsyncOverSSH(plainOverSSH)), rsyncOverSSH(plainOverSSH), rsyncOverSSH(fsyncOverSSH, "--fsync"),
		joiner("gatesync", binary), wso2Joiner(withWSO2, binary), sshPusher(pushOverSSH, binary),
	}
	if base != "" {
		programs = append(programs,
			joiner("gatesync"+baseSuffix, base), wso2Joiner(withWSO2+baseSuffix, base), sshPusher(pushOverSSH+baseSuffix, base))
	}
	return []scenario{
		{"current S", programs, 1, asRoot("current S", currentRows("S", c.params('S')))},
		{"current L", programs, 1, asRoot("current L", currentRows("L", c.params('L')))},
	}
}

// wso2Joiner is joiner with the settings of --gateway wso2, before the gateway's start.
func wso2Joiner(name, binary string) program {
	plain := joiner(name, binary)
	return program{name, nil, func(b *sandbox, count int) (*copies, error) {
		c, err := plain.open(b, count)
		if err != nil {
			return nil, err
		}

		for _, n := range c.nodes {
			n.wso2 = true
		}
		c.source = filepath.Join(c.source, wso2Server)
		c.roots[0] = filepath.Join(c.roots[0], wso2Server)
		return c, errors.Join(os.MkdirAll(c.source, 0o755), os.MkdirAll(c.roots[0], 0o755))
	}}
}

func rsyncOverSSH(name string, flags ...string) program {
	return overSSH(name, []string{"rsync", "rsync"}, func(b *sandbox, ssh, source, root string) *exec.Cmd {
		args := slices.Concat([]string{"-a", "--delete", "-e", ssh}, flags, []string{source + "/", "127.0.0.1:" + root})
		return exec.CommandContext(b.ctx, "rsync", args...)
	})
}

func sshPusher(name, binary string) program {
	return overSSH(name, nil, func(b *sandbox, ssh, source, root string) *exec.Cmd {
		return pushCommand(b, binary, ssh, source, "ssh://127.0.0.1"+root)
	})
}

// overSSH is a program that runs one command for each sync.
func overSSH(name string, needs []string, command func(b *sandbox, ssh, source, root string) *exec.Cmd) program {
	return program{name, append(needs, sshdProgram, "openssh-server"), func(b *sandbox, count int) (*copies, error) {
		c, err := b.newCopies(count)
		if err != nil || !canRunSSHD() {
			return c, err
		}

		ssh, err := b.startSSH()
		c.sync = func(int) error {
			_, err := b.runCmd(command(b, ssh, c.source, c.roots[0]))
			return err
		}
		return c, err
	}}
}

// asRoot skips a scenario that needs an sshd, if none can run.
func asRoot(name string, live func(*trial) error) func(*trial) error {
	return func(l *trial) error {
		if !canRunSSHD() {
			fmt.Println("NOT MEASURED, because it needs root: the scenario", name)
			return nil
		}
		return live(l)
	}
}

func currentRows(name string, p gen.Params) func(*trial) error {
	return func(l *trial) error {
		if err := joinWith("an empty machine joins, "+name, p)(l); err != nil {
			return err
		}
		if err := noteSizes(l, name); err != nil {
			return err
		}

		changes, apply, err := stageOutage(l, p)
		if err != nil {
			return err
		}
		if l.nodes != nil {
			err = missChanges(l, apply)
		} else {
			err = apply()
		}
		if err != nil {
			return err
		}

		if err := l.replicate("resync without a daemon, "+name, changes, 1, func() error { return nil }); err != nil {
			return err
		}
		return l.equal()
	}
}

// noteSizes notes what the first node of a cluster has needed to import a tree and to serve a join.
func noteSizes(l *trial, name string) error {
	if l.nodes == nil {
		return nil
	}

	tree, treeErr := diskUse(l.source)
	data, dataErr := diskUse(l.nodes[0].data)
	if err := errors.Join(treeErr, dataErr); err != nil {
		return err
	}
	l.note("the tree, "+name, sample{Disk: tree})
	l.note("the first node, "+name, sample{Disk: data, Memory: peakMemory(l.nodes[0].daemon)})
	return nil
}

// missChanges commits changes while the daemon of the second node is stopped. That node then uses resync.
func missChanges(l *trial, apply func() error) error {
	first, second := l.nodes[0], l.nodes[1]
	l.stop(second.daemon, syscall.SIGTERM)
	l.sync = func(int) error { return second.ask("resync") }

	if err := apply(); err != nil {
		return err
	}
	return first.awaitTree()
}
