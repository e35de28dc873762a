package probe

import (
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestStepKeepsTheErrno(t *testing.T) {
	if s := newStep("write", time.Now(), &os.PathError{Op: "write", Err: unix.EDQUOT}); s.Errno != unix.EDQUOT || s.TimedOut {
		t.Errorf("%+v", s)
	}
	if s := newStep("lock", time.Now(), errHung); s.Errno != 0 || !s.TimedOut {
		t.Errorf("%+v", s)
	}
}
