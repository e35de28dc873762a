package cli

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

const serviceFile = "../../../dist/gatesync.service"

// The unit is accepted by systemd, whose own tool needs no running systemd.
func TestServiceFile(t *testing.T) {
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip("needs systemd-analyze")
	}
	b, err := os.ReadFile(serviceFile)
	if err != nil {
		t.Fatal(err)
	}
	unit := strings.Replace(string(b), "ExecStart=/usr/local/bin/gatesync ", "ExecStart=/bin/true ", 1)
	unit = strings.Replace(unit, "User=gatesync", "User=root", 1)
	file := filepath.Join(t.TempDir(), "gatesync.service")
	if err := os.WriteFile(file, []byte(unit), 0o644); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("systemd-analyze", "verify", "--man=no", file).CombinedOutput(); err != nil || strings.Contains(string(out), "gatesync.service") {
		t.Errorf("%v\n%s", err, out)
	}
}

// refuseNewCalls makes the test binary refuse itself the system calls that the
// filter of an older systemd does not know.
const refuseNewCalls = "TEST_REFUSE_NEW_CALLS=1"

// A cluster works where the service's filter refuses the newest system calls.
func TestWithoutTheNewestSystemCalls(t *testing.T) {
	t.Parallel()
	b, err := os.ReadFile(serviceFile)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(strings.Split(string(b), "\n"), "SystemCallErrorNumber=ENOSYS") {
		t.Error("a system call that the filter refuses would end the service")
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "demo", "--files", "60")
	cmd.Env = append(os.Environ(), asProgram, refuseNewCalls)
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "all three trees are equal") {
		t.Errorf("%v\n%s", err, out)
	}
}

// refuse makes system calls fail with EPERM, in this process and its children.
func refuse(calls ...uint32) error {
	runtime.LockOSThread() // both calls must come from the same thread
	defer runtime.UnlockOSThread()
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	filter := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // the number of the call
	for _, nr := range calls {
		filter = append(filter,
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, Jf: 1, K: nr},
			unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)})
	}
	filter = append(filter, unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW})
	prog := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if _, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_TSYNC, uintptr(unsafe.Pointer(&prog))); errno != 0 {
		return errno
	}
	if _, err := unix.Openat2(unix.AT_FDCWD, ".", &unix.OpenHow{}); !errors.Is(err, unix.EPERM) {
		return errors.New("the filter has no effect")
	}
	return nil
}
