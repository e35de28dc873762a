package cli

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"
)

func TestAnInterruptedDemoRemovesItsFiles(t *testing.T) {
	t.Parallel()
	for name, interrupt := range map[string]func(*os.Process, io.Closer) error{
		"terminated":  func(p *os.Process, _ io.Closer) error { return p.Signal(syscall.SIGTERM) },
		"hangup":      func(p *os.Process, _ io.Closer) error { return p.Signal(syscall.SIGHUP) },
		"closed pipe": func(_ *os.Process, out io.Closer) error { return out.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			var stderr bytes.Buffer
			// The tests may run under nohup.
			cmd := exec.CommandContext(t.Context(), "env", "--default-signal=HUP", os.Args[0], "demo")
			cmd.Env, cmd.Stderr = append(os.Environ(), asProgram, "TMPDIR="+dir), &stderr
			out, err := cmd.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
				t.Error(err)
			}
			if err := interrupt(cmd.Process, out); err != nil {
				t.Error(err)
			}
			if err := cmd.Wait(); cmd.ProcessState.ExitCode() != 1 || stderr.String() != "gatesync: interrupted\n" {
				t.Errorf("%v, with %q", err, &stderr)
			}
			if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
				t.Errorf("left behind: %v, %v", left, err)
			}
		})
	}
}
