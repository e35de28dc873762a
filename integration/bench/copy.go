package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
)

const (
	copyProgram = "gatesync rsync"
	sshdProgram = "/usr/sbin/sshd"
)

// copyScenario gives the same command lines to rsync and to `gatesync rsync`.
func copyScenario(binary, base string) scenario {
	programs := []program{copier("rsync", "rsync"), copier(copyProgram, binary, "rsync")}
	if base != "" {
		programs = append(programs, copier(copyProgram+baseSuffix, base, "rsync"))
	}
	return scenario{"copy", programs, 1, copyRows}
}

func copier(name string, command ...string) program {
	needs := []string{"rsync", "rsync", "time", "time", sshdProgram, "openssh-server"}
	return program{name, needs, func(b *sandbox, count int) (*copies, error) {
		c, err := b.newCopies(count)
		c.command = command
		// sshd counts the processor time of a session only when that has ended.
		c.settle = func() error { return await.For(b.ctx, 300*time.Millisecond) }
		return c, err
	}}
}

// canRunSSHD reports whether this user namespace has the second user that sshd needs.
func canRunSSHD() bool {
	ids, _ := os.ReadFile("/proc/self/uid_map")
	return !strings.HasSuffix(string(ids), " 1\n")
}

func copyRows(l *trial) error {
	if !canRunSSHD() {
		fmt.Println("NOT MEASURED, because it needs root: the scenario copy")
		return nil
	}
	p := l.params('H')
	p.Configs = l.count(20_000)
	corpus, err := l.tree(p)
	if err != nil {
		return err
	}
	few := l.params('H')
	few.Configs = l.count(100)
	small, err := l.tree(few)
	if err != nil {
		return err
	}
	var rules strings.Builder
	for i := range l.count(100_000) {
		fmt.Fprintf(&rules, []string{"*.tmp%d\n", "cache%d/**/*.o\n", "build-%d-[a-z]*\n"}[i%3], i)
	}
	excludes, fileErr := l.sandbox.file("excludes", rules.String(), 0o644)
	ssh, sshErr := l.startSSH()
	if err := errors.Join(fileErr, sshErr, link(corpus, l.source), warm(l.source)); err != nil {
		return err
	}
	local, remote := []string{l.source + "/", l.roots[0]}, []string{"-e", ssh, l.source + "/", "127.0.0.1:" + l.roots[0]}
	for _, step := range []struct {
		row  string
		args []string
	}{
		{fmt.Sprintf("first copy of %d files over ssh", p.Configs), remote},
		{"", remote}, // reads the files again that were too new to be remembered
		{"nothing to copy over ssh", remote},
		{"nothing to copy on one machine", local},
		{fmt.Sprintf("a copy with %d wildcard excludes", l.count(100_000)), []string{"--exclude-from", excludes, small, l.roots[0] + "x"}},
	} {
		if err := l.timeCopy(step.row, step.args); err != nil {
			return err
		}
	}
	return l.equal()
}

// timeCopy measures a copy, with the memory of its largest process. GNU time finds that out, because the peak of a
// direct child would include the memory of this process.
func (l *trial) timeCopy(row string, args []string) error {
	peaks, err := l.sandbox.file("peaks", "", 0o644)
	if err != nil {
		return err
	}
	wrapper := []string{"env", "HOME=" + l.sandbox.dir, "XDG_CACHE_HOME=", "XDG_STATE_HOME=", "time", "-af%M", "-o" + peaks}
	there := "--rsync-path=" + strings.Join(wrapper, " ") + " " + l.command[0]
	s, err := l.measure(func() error {
		_, err := l.run(wrapper[0], slices.Concat(wrapper[1:], l.command, []string{"-a", "--delete", there}, args)...)
		return err
	})
	if err != nil {
		return err
	}
	text, err := os.ReadFile(peaks)
	for word := range strings.FieldsSeq(string(text)) {
		kb, _ := strconv.ParseInt(word, 10, 64) // other words are remarks
		s.Memory = max(s.Memory, kb<<10)
	}
	l.note(row, s)
	return err
}

// startSSH starts an sshd that accepts only a new key, and returns the command that logs in there.
func (b *sandbox) startSSH() (string, error) {
	addr, key := b.addr(), b.dir+"/key"
	if _, err := b.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key); err != nil {
		return "", err
	}
	_ = os.Mkdir("/run/sshd", 0o755) // it usually exists

	emptyHome := "-oSetEnv=HOME=" + b.dir // the start-up files of a shell can take longer than a small copy
	if _, err := b.start(exec.Command(sshdProgram, "-De", "-f/dev/null", "-h"+key, "-oListenAddress="+addr, "-oPidFile=none", emptyHome,
		"-oAuthorizedKeysFile="+key+".pub", "-oAuthenticationMethods=publickey", "-oStrictModes=no")); err != nil {
		return "", err
	}
	_, port, _ := strings.Cut(addr, ":")
	const options = "-F/dev/null -oBatchMode=yes -oIdentitiesOnly=yes -oStrictHostKeyChecking=accept-new"
	return fmt.Sprintf("ssh %s -oUserKnownHostsFile=%s/known -i%s -p%s", options, b.dir, key, port), b.listens(addr)
}
