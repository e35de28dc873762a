package workers

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/prometheus/procfs"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/smallfile"
	"github.com/gatesync/gatesync/internal/host/system"
)

// procFS is the directory of the proc file system.
type procFS string

// Process is the state of a running process at one moment.
type Process struct {
	id
	proc   procFS
	parent int
	name   string
	busy   bool // it runs, or waits for a disk
}

// id names a process. The start time tells it from a later one with the same number.
type id struct {
	pid     int
	started int
}

// file returns a file of a process, or "" if it cannot be read.
func (proc procFS) file(pid int, name string) string {
	text, _ := smallfile.Poll(string(proc) + "/" + strconv.Itoa(pid) + "/" + name)
	return text
}

// readProcess returns a process, and reports whether it is alive.
func (proc procFS) readProcess(pid int) (Process, bool) {
	process, err := system.Machine{Proc: string(proc)}.Process(pid)
	if err != nil {
		return Process{}, false
	}
	return proc.stateOf(process)
}

// stateOf is readProcess for a process that was found already.
func (proc procFS) stateOf(process procfs.Proc) (Process, bool) {
	stat, err := process.Stat()
	if err != nil {
		return Process{}, false
	}

	isBusy := stat.State == "R" || stat.State == "D"
	hasEnded := stat.State == "Z" || stat.State == "X"
	return Process{id{stat.PID, int(stat.Starttime)}, proc, stat.PPID, stat.Comm, isBusy}, !hasEnded
}

func (proc procFS) allProcesses() []Process {
	return lists.Collect(system.Machine{Proc: string(proc)}.Visible(), proc.stateOf)
}

func (proc procFS) readProcesses(pids []string) (list []Process) {
	for _, text := range pids {
		if pid, err := strconv.Atoi(text); err == nil {
			if p, alive := proc.readProcess(pid); alive {
				list = append(list, p)
			}
		}
	}
	return list
}

// Name returns the kernel's short name of the program.
func (p Process) Name() string { return p.name }

// CommandLine returns the arguments, or the title with which the process has replaced it.
func (p Process) CommandLine() string {
	return strings.ReplaceAll(p.proc.file(p.pid, "cmdline"), "\x00", " ")
}

// status returns the values of one line of the process's status.
func (p Process) status(key string) []string {
	_, rest, _ := strings.Cut(p.proc.file(p.pid, "status"), "\n"+key+":")
	line, _, _ := strings.Cut(rest, "\n")
	return strings.Fields(line)
}

// Parent returns the parent, or the zero value if that has ended.
func (p Process) Parent() Process {
	parent, _ := p.proc.readProcess(p.parent)
	return parent
}

// Children returns the living children.
func (p Process) Children() []Process {
	var pids []string
	threads, _ := os.ReadDir(filepath.Join(string(p.proc), strconv.Itoa(p.pid), "task")) // each lists only those that it has started
	for _, thread := range threads {
		pids = append(pids, strings.Fields(p.proc.file(p.pid, "task/"+thread.Name()+"/children"))...)
	}

	candidates := p.proc.readProcesses(pids)
	if len(candidates) == 0 { // not every kernel has that file
		candidates = p.proc.allProcesses()
	}
	return slices.DeleteFunc(candidates, func(c Process) bool { return c.parent != p.pid })
}

// Handles reports whether the process has a handler for a signal, and does not block it.
func (p Process) Handles(signal syscall.Signal) bool {
	return p.Catches(signal) && !p.Blocks(signal)
}

// Catches reports whether the process has a handler for a signal.
func (p Process) Catches(signal syscall.Signal) bool { return p.hasSignal("SigCgt", signal) }

// Blocks reports whether the process blocks a signal.
func (p Process) Blocks(signal syscall.Signal) bool { return p.hasSignal("SigBlk", signal) }

// hasSignal reports whether a mask in the status of the process has a signal.
func (p Process) hasSignal(key string, signal syscall.Signal) bool {
	mask, _ := strconv.ParseUint(strings.Join(p.status(key), ""), 16, 64)
	return mask&(1<<(signal-1)) != 0
}

// logDescriptors returns the numbers of the files that the process has opened only for writing, or "" if they are hidden.
func (p Process) logDescriptors() string {
	var numbers []string
	entries, _ := os.ReadDir(fmt.Sprintf("%s/%d/fd", p.proc, p.pid)) // another user needs CAP_DAC_READ_SEARCH
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.Mode()&0o600 == 0o200 && e.Name() != "1" && e.Name() != "2" {
			numbers = append(numbers, e.Name())
		}
	}
	return strings.Join(numbers, " ")
}
