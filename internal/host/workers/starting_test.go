package workers_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/internal/host/workers"
)

// shownProc is a proc file system with the processes of an HAProxy.
type shownProc struct {
	t   *testing.T
	dir string
}

// show adds a process, or replaces it. It catches and blocks the signals of two masks.
func (p shownProc) show(pid, parent int, caught, blocked uint64) {
	for name, text := range map[string]string{
		"stat":    fmt.Sprintf("%d (haproxy) S %d%s %[1]d%[3]s%[3]s", pid, parent, strings.Repeat(" 0", 17)),
		"cmdline": "haproxy\x00-W\x00",
		"status":  fmt.Sprintf("\nSigCgt: %x\nSigBlk: %x\n", caught, blocked),
	} {
		path := filepath.Join(p.dir, fmt.Sprint(pid), name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			p.t.Error(err)
		}
	}
}

// From version 3.1 on, the new child reads the files and opens the ports. The old worker keeps a connection here.
func TestAChildThatStillStartsIsNoReload(t *testing.T) {
	const master, oldWorker, child = 10, 11, 12
	const all = 1<<(syscall.SIGUSR2-1) | 1<<(syscall.SIGTTOU-1)
	for name, c := range map[string]struct {
		masterBlocks uint64
		succeeds     bool
	}{
		"it fails":                        {all, false},
		"it succeeds":                     {all, true},
		"it fails below an early master":  {0, false},
		"it starts below an early master": {0, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			proc := shownProc{t, t.TempDir()}
			proc.show(master, 1, all, 0)
			proc.show(oldWorker, master, all, 0)
			found := workers.Master{Kinds: known, Proc: proc.dir, PIDFile: proc.dir + "/pid"}
			if err := workers.WritePIDFile(found.PIDFile, master); err != nil {
				t.Fatal(err)
			}
			watch := workers.Begin(t.Context(), found)

			proc.show(master, 1, all, c.masterBlocks)
			proc.show(child, master, 0, all)
			if got := new(workers.Observer).Present(found); got.ID != oldWorker || got.Idle {
				t.Errorf("%s: during the start, the generation is %+v, want the old worker and a reload under way", name, got)
			}

			hasEnded := make(chan struct{})
			time.AfterFunc(8*time.Second+time.Millisecond/2, func() { // between two looks of the watch
				proc.show(master, 1, all, 0)
				if c.succeeds {
					proc.show(child, master, all, 0)
				} else if err := os.RemoveAll(filepath.Join(proc.dir, fmt.Sprint(child))); err != nil {
					t.Error(err)
				}
				close(hasEnded)
			})

			certain, err := watch.Await(t.Context(), 5*time.Second)
			hasFailed := err != nil && strings.Contains(err.Error(), "has failed to reload")
			if certain != c.succeeds || hasFailed == c.succeeds {
				t.Errorf("%s: the watch ends with %t and %v, want success: %t", name, certain, err, c.succeeds)
			}
			<-hasEnded
		})
	}
}
