package vfs

import (
	"bytes"
	"os"
	"testing"
)

// Some files cannot go to the disk step by step. Then the flush at the end does all.
func TestWritebackWithoutADisk(t *testing.T) {
	r, w, err := os.Pipe()
	ok(t, err)
	defer r.Close()
	defer w.Close()
	var back Writeback
	for _, end := range []int64{writebackStep, 3 * writebackStep} {
		ok(t, back.Wrote(w, end))
	}
}

func TestLongContentGoesToTheDiskStepByStep(t *testing.T) {
	r := open(t)
	w, err := r.Create("s", 0o644)
	ok(t, err)
	piece := bytes.Repeat([]byte("0123456789abcdef"), 64<<10)
	for range 3*writebackStep/len(piece) + 1 {
		_, err = w.Write(piece)
		ok(t, err)
	}
	if back := w.(*wfile).back; back.begun != 3*writebackStep || back.waited != 2*writebackStep {
		t.Errorf("%+v", back)
	}
	ok(t, w.Close())
	ok(t, r.Place("s", "f"))
	if got := read(t, r, "f"); got != string(bytes.Repeat(piece, 3*writebackStep/len(piece)+1)) {
		t.Errorf("%d bytes of other content", len(got))
	}
}
