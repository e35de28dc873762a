package virtual

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// eagerCollector makes a run collect its garbage at other times, so that its objects get other addresses.
	eagerCollector = "GOGC=50"
	// signalInterval is so short that many system calls meet a signal. On a busy machine, that happens once in some runs.
	signalInterval = time.Millisecond
)

// runUnderStress runs a replay with as much as possible of the chance that must not change its course.
func runUnderStress(cmd *exec.Cmd) error {
	cmd.Env = append(cmd.Env, eagerCollector)
	if err := cmd.Start(); err != nil {
		return err
	}

	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			return err
		case <-time.After(signalInterval):
			preemptThreads(cmd.Process.Pid)
		}
	}
}

// preemptThreads sends each thread of a process the signal with which Go preempts goroutines.
func preemptThreads(process int) {
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", process)) // it may have ended
	for _, entry := range threads {
		if thread, err := strconv.Atoi(entry.Name()); err == nil {
			_ = unix.Tgkill(process, thread, unix.SIGURG) // so may the thread
		}
	}
}
