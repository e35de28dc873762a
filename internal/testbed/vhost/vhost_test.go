package vhost

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// connected returns both ends of a connection from one machine to another.
func connected(t *testing.T, from, to *Machine) (client, server net.Conn) {
	l, err := to.NewTask().Listen("tcp", to.IP.String()+":0")
	must(t, err)
	client, err = from.NewTask().Dial(t.Context(), "tcp", l.Addr().String())
	must(t, err)
	server, err = l.Accept()
	must(t, err)
	return client, server
}

func receive(c net.Conn) error {
	err := c.SetReadDeadline(time.Now().Add(5 * time.Second))
	_, failed := io.ReadFull(c, make([]byte, 100))
	return errors.Join(err, failed)
}

func transfer(from, to net.Conn) error {
	_, err := from.Write(make([]byte, 100))
	return errors.Join(err, receive(to))
}

func want(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestLinks(t *testing.T) {
	Run(t, func(t *testing.T, w *World) {
		a, b := w.NewMachine("a"), w.NewMachine("b")
		client, server := connected(t, a, b)
		w.SetLink(a, b, Link{Cut: true})
		want(t, "through the cut", transfer(client, server), os.ErrDeadlineExceeded)
		want(t, "against the cut", transfer(server, client), nil)
		w.Heal()
		want(t, "after the cut", receive(server), nil)

		w.SetLink(a, b, Link{Firewall: true})
		_, err := a.NewTask().Dial(t.Context(), "tcp", server.LocalAddr().String())
		want(t, "through the firewall", err, context.DeadlineExceeded)
		client, server = connected(t, b, a)
		want(t, "an answer through the firewall", transfer(server, client), nil)

		w.SetLink(a, b, Link{Delay: time.Second, Rate: 50})
		begun := time.Now()
		if must(t, transfer(server, client)); time.Since(begun) != 3*time.Second+latency {
			t.Errorf("the slow link took %s", time.Since(begun))
		}
	})
}

func TestPower(t *testing.T) {
	Run(t, func(t *testing.T, w *World) {
		a, b := w.NewMachine("a"), w.NewMachine("b")
		client, server := connected(t, a, b)
		b.Freeze(true)
		want(t, "frozen", transfer(client, server), os.ErrDeadlineExceeded)
		b.Freeze(false)
		want(t, "thawed", receive(server), nil)

		boot := b.NewTask().Host().BootID()
		b.PowerOff()
		want(t, "without power", transfer(client, client), os.ErrDeadlineExceeded)
		b.PowerOn()
		want(t, "after the boot", receive(client), syscall.ECONNRESET)
		_, err := a.NewTask().Dial(t.Context(), "tcp", server.LocalAddr().String())
		want(t, "a closed port", err, syscall.ECONNREFUSED)
		if b.NewTask().Host().BootID() == boot {
			t.Error("the boot id has stayed")
		}
	})
}

func TestFilesHaveVirtualTimes(t *testing.T) {
	Run(t, func(t *testing.T, w *World) {
		m := w.NewMachine("a")
		host, path := m.NewTask().Host(), filepath.Join(m.Dir, "file")
		watcher, err := host.NewWatcher(8)
		must(t, err)
		defer watcher.Close()
		must(t, watcher.Add(m.Dir))
		time.Sleep(time.Minute + pollInterval/2)
		written := time.Now()
		must(t, m.WriteFile(path, []byte("x")))
		if event := <-watcher.Events; event.Name != path || time.Since(written) != eventDelay {
			t.Errorf("%v after %s", event, time.Since(written))
		}
		time.Sleep(time.Minute)
		var st unix.Stat_t
		must(t, unix.Stat(path, &st))
		if late := time.Unix(0, host.ChangeTime(st.Ctim.Nano())).Sub(written); late < 0 || late > pollInterval {
			t.Errorf("the ctime is %s after the write", late)
		}
	})
}

func TestImage(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, errors.Join(writeFile("disk/a/edited", []byte("old"), time.Now()), writeFile("disk/b/removed", nil, time.Now())))
	image, err := ReadImage("disk")
	must(t, errors.Join(err, os.RemoveAll("disk/b"), os.WriteFile("disk/a/edited", nil, 0o644), os.Symlink("a", "disk/new")))
	must(t, image.Restore("disk"))
	restored, err := ReadImage("disk")
	must(t, err)
	for path, e := range restored {
		if !e.mode.IsDir() && !reflect.DeepEqual(e, image[path]) {
			t.Errorf("%s is %v, want %v", path, e, image[path])
		}
	}
	if len(restored) != len(image) {
		t.Errorf("%d paths, want %d", len(restored), len(image))
	}
}
