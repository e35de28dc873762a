package workers_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gatesync/gatesync/internal/host/workers"
	"github.com/gatesync/gatesync/internal/testbed/poll"
)

func TestACrashOfTheOnlyWorkerIsNoReload(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/conf", []byte("daemon off; pid pid; error_log log; events {}"), 0o644); err != nil {
		t.Fatal(err)
	}
	master := exec.Command(installed(t, nginx), "-p", dir, "-e", "stderr", "-c", "conf")
	if err := master.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(master.Process.Signal(syscall.SIGTERM), master.Wait()); err != nil {
			t.Error(err)
		}
	})
	found := workers.Master{Kinds: known, Proc: "/proc", PIDFile: dir + "/pid"}
	var o workers.Observer
	next := func(old workers.Generation) workers.Generation {
		poll.Until(t, "the master has only a new worker, and is idle", func() bool {
			p := workers.ProcessOf(master.Process.Pid)
			children := p.Children()
			return len(children) == 1 && children[0].PID() != old.ID && p.Handles(syscall.SIGHUP)
		})
		return o.Present(found)
	}
	g := next(workers.Generation{})
	for i, crash := range []bool{true, false, false, true, true, false} {
		pid, signal := master.Process.Pid, syscall.SIGHUP
		if crash {
			pid, signal = g.ID, syscall.SIGKILL
		}
		if pid == 0 {
			t.Fatal("no worker is visible")
		}
		if err := syscall.Kill(pid, signal); err != nil {
			t.Fatal(err)
		}
		if g = next(g); g.Started.IsZero() != crash || o.Present(found).Started.IsZero() != crash {
			t.Errorf("step %d, %v: %+v", i, signal, g)
		}
	}
}

func TestWorkersOverlapOnlyJustAfterALateStart(t *testing.T) {
	const master, firstWorker = 10, 11
	for name, c := range map[string]struct {
		starts []int // in hundredths of a second; the machine has run for 100 seconds
		want   bool
	}{
		"one reload":                {[]int{9995, 9996}, false},
		"the next one has begun":    {[]int{500, 501, 9995}, true},
		"one was replaced long ago": {[]int{500, 9000}, false},
	} {
		proc := t.TempDir()
		files := map[string]string{"uptime": "100.00 0", "pid": fmt.Sprint(master)}
		show := func(pid, parent, started int, title string) {
			files[fmt.Sprint(pid, "/stat")] = fmt.Sprintf("%d (nginx) S %d%s %d%[3]s%[3]s", pid, parent, strings.Repeat(" 0", 17), started)
			files[fmt.Sprint(pid, "/cmdline")] = title
		}
		show(master, 1, 400, "nginx: master process nginx")
		for i, started := range c.starts {
			show(firstWorker+i, master, started, "nginx: worker process")
			thread := master + 100*i // each has started one worker
			files[fmt.Sprint(master, "/task/", thread, "/children")] = fmt.Sprint(firstWorker + i)
		}
		for file, text := range files {
			path := filepath.Join(proc, file)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
				t.Fatal(err)
			}
		}

		got := new(workers.Observer).Present(workers.Master{Kinds: known, Proc: proc, PIDFile: proc + "/pid"})
		if got.ID != firstWorker || got.Overlapped != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
