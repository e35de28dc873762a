package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/internal/base/await"
)

// sandbox holds the directory and the processes of one trial.
type sandbox struct {
	ctx  context.Context // ends with the sandbox
	end  context.CancelFunc
	dir  string
	port int // the last one that was given away

	network *network // nil if all processes share the loopback

	mu      sync.Mutex
	daemons []*daemon
	ended   time.Duration // processor time of the processes that have ended
}

// daemon is a process that runs until stop. All of its children are in its session.
type daemon struct {
	cmd    *exec.Cmd
	exited chan struct{}
}

// scatterDirectories asks ext4 to put each directory in dir into another part of the disk. Without a journal,
// ext4 searches past all inodes that were deleted in the last minute whenever it creates a file. So
// a program would pay for the files of the one before it.
func scatterDirectories(dir string) {
	const topOfHierarchies = 0x20000 // FS_TOPDIR_FL
	f, err := os.Open(dir)
	if err != nil {
		return
	}
	defer f.Close()
	if flags, err := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS); err == nil {
		_ = unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, int(flags|topOfHierarchies)) // other file systems refuse it
	}
}

func newSandbox(ctx context.Context, under string) (*sandbox, error) {
	dir, err := os.MkdirTemp(under, "") // short, because the path of a socket is limited
	ctx, end := context.WithCancel(ctx)
	return &sandbox{ctx: ctx, end: end, dir: dir, port: 15000}, err
}

// close ends all processes and removes the directory.
func (b *sandbox) close() error {
	b.end()
	for _, d := range b.daemons {
		b.stop(d, syscall.SIGKILL)
	}
	var err error
	if b.network != nil {
		err = b.network.close()
	}
	return errors.Join(err, os.RemoveAll(b.dir))
}

// host returns where a directory is served. Host 0 has the source, and the copies follow.
func (b *sandbox) host(i int) *host {
	if b.network == nil {
		return loopbackHost()
	}
	return b.network.hosts[i]
}

// addrOn returns an address of a host on which no process listens.
func (b *sandbox) addrOn(h *host) string {
	_, port, _ := strings.Cut(b.addr(), ":")
	return net.JoinHostPort(h.ip.String(), port)
}

// sub creates a directory.
func (b *sandbox) sub(name string) (string, error) {
	dir := filepath.Join(b.dir, name)
	return dir, os.MkdirAll(dir, 0o755)
}

// file writes a file and returns its path.
func (b *sandbox) file(name, text string, mode os.FileMode) (string, error) {
	file := filepath.Join(b.dir, name)
	return file, os.WriteFile(file, []byte(text), mode)
}

// addr returns a loopback address on which no process listens.
func (b *sandbox) addr() string {
	for {
		b.port++
		addr := fmt.Sprintf("127.0.0.1:%d", b.port)
		if l, err := net.Listen("tcp", addr); err == nil {
			_ = l.Close()
			return addr
		}
	}
}

// start starts a daemon. Its output is appended to the file log.
func (b *sandbox) start(cmd *exec.Cmd) (*daemon, error) {
	log, err := os.OpenFile(filepath.Join(b.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	d := &daemon{cmd, make(chan struct{})}
	go func() { _ = cmd.Wait(); close(d.exited) }()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.daemons = append(b.daemons, d)
	return d, nil
}

// stop ends a daemon with a signal.
func (b *sandbox) stop(d *daemon, sig syscall.Signal) {
	select {
	case <-d.exited:
		return
	default:
	}
	for _, p := range processes(d) {
		_ = syscall.Kill(p.pid, sig)
	}
	<-d.exited
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ended += d.cmd.ProcessState.UserTime() + d.cmd.ProcessState.SystemTime()
}

// run runs a command until its end and returns what it prints.
func (b *sandbox) run(name string, args ...string) ([]byte, error) {
	return b.runCmd(exec.CommandContext(b.ctx, name, args...))
}

func (b *sandbox) runCmd(cmd *exec.Cmd) ([]byte, error) {
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%.2000s%.2000s", strings.Join(cmd.Args, " "), err, stdout.Bytes(), stderr.Bytes())
	}
	if cmd.ProcessState != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.ended += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	return stdout.Bytes(), err
}

// until calls ask until it returns nil.
func (b *sandbox) until(what string, ask func() error) error {
	end := time.Now().Add(2 * time.Minute)
	for {
		err := ask()
		if err == nil {
			return nil
		}
		if time.Now().After(end) || b.ctx.Err() != nil {
			return errors.Join(fmt.Errorf("%s: %w", what, err), b.ctx.Err())
		}
		_ = await.For(b.ctx, 20*time.Millisecond)
	}
}

// processor returns the processor time of all processes of this sandbox so far.
func (b *sandbox) processor() time.Duration {
	b.mu.Lock()
	sum, running := b.ended, slices.Clone(b.daemons)
	b.mu.Unlock()
	for _, p := range processes(running...) {
		sum += p.used
	}
	return sum
}

// process is a running process of a daemon. Used includes its children that have ended.
type process struct {
	pid  int
	used time.Duration
}

// processes returns all processes of some daemons.
func processes(of ...*daemon) (all []process) {
	sessions := map[string]bool{}
	for _, d := range of {
		select {
		case <-d.exited:
		default:
			sessions[strconv.Itoa(d.cmd.Process.Pid)] = true
		}
	}
	if len(sessions) == 0 {
		return nil
	}
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			continue // it has just ended, and its parent has its time
		}
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
		if !sessions[fields[3]] { // see proc(5)
			continue
		}
		ticks := 0
		for _, f := range fields[11:15] {
			n, _ := strconv.Atoi(f)
			ticks += n
		}
		all = append(all, process{pid, time.Duration(ticks) * time.Second / 100}) // USER_HZ
	}
	return all
}

// peakMemory returns the most memory that one of the daemons has used, in bytes.
func peakMemory(of ...*daemon) (most int64) {
	for _, p := range processes(of...) {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.pid))
		_, line, _ := strings.Cut(string(text), "VmHWM:")
		if fields := strings.Fields(line); len(fields) > 0 {
			kb, _ := strconv.ParseInt(fields[0], 10, 64)
			most = max(most, kb<<10)
		}
	}
	return most
}
