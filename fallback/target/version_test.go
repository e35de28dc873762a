package target_test

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/fallback/target"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// withoutFormat is a stream on which neither greeting names its log format, as up to 1.5.0.
type withoutFormat struct {
	io.ReadWriteCloser
	field []byte // as it is encoded in both greetings
}

func (w withoutFormat) clear(b []byte) []byte {
	if i := bytes.Index(b, w.field); i >= 0 {
		b[i+len(w.field)-1] = 0
	}
	return b
}

func (w withoutFormat) Write(b []byte) (int, error) {
	return w.ReadWriteCloser.Write(w.clear(bytes.Clone(b)))
}

func (w withoutFormat) Read(b []byte) (int, error) {
	n, err := w.ReadWriteCloser.Read(b)
	w.clear(b[:n])
	return n, err
}

func TestEachEndOfAPushRefusesAnOlderProgram(t *testing.T) {
	field, err := proto.Marshal(&pb.PushHello{Format: machine.MaxFormat})
	must(t, err)

	for name, c := range map[string]struct {
		pusher, target string
		isRefused      bool
	}{
		"an older pusher":  {"1.4.0", "1.5.0", true},
		"an older target":  {"1.5.0", "1.4.0", true},
		"the last release": {"1.5.0", "1.5.0", false},
	} {
		t.Run(name, func(t *testing.T) {
			b := newFixture(t)
			b.opts.Version, b.targetVersion = c.pusher, c.target
			b.through = func(conn io.ReadWriteCloser) io.ReadWriteCloser { return withoutFormat{conn, field} }
			write(t, b.src, numbered("f%d", 1))

			if !c.isRefused {
				b.mustPush()
				return
			}
			b.requireRefusal(target.CodeVersion)
			if _, err := os.Stat(b.dst); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("the target's directory was made: %v", err)
			}
		})
	}
}
