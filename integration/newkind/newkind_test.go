package newkind

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/daemontest"
)

const patience = 2 * time.Minute

// machine has a Beacon and a node.
type machine struct {
	daemontest.Node
	dir, address, member string
}

func shop(status int, text string) string {
	return fmt.Sprintf("site shop.example %d %s\n", status, text)
}

func eventually(t *testing.T, what string, check func() error) {
	t.Helper()
	daemontest.Poller{MaxInterval: 500 * time.Millisecond}.Eventually(t, patience, what, check)
}

// install starts a Beacon that serves "first".
func install(t *testing.T, gatesync, name string) *machine {
	m := &machine{dir: t.TempDir(), address: daemontest.FreeAddr(t), member: daemontest.FreeAddr(t)}
	m.Node = daemontest.Node{T: t, Name: name, DataDir: m.path("data"), LogFile: m.path("gatesync.log")}
	m.Command = func(args ...string) *exec.Cmd { return exec.Command(m.path("bin/gatesync"), args...) }

	self, err := os.Executable()
	err = errors.Join(err, os.Mkdir(m.path("bin"), 0o755), os.Mkdir(m.path("conf"), 0o755),
		os.Symlink(gatesync, m.path("bin/gatesync")), os.Symlink(self, m.path("bin/beacon")))
	if err != nil {
		t.Fatal(err)
	}
	m.write("address", m.address)
	m.write("conf/beacon.conf", shop(200, "first"))

	master := daemontest.Start(t, exec.Command(m.path("bin/beacon"), "--config", m.path("conf/beacon.conf")), m.path("loads"))
	t.Cleanup(master.Kill)
	eventually(t, "Beacon answers", func() error { return m.serves("first") })
	return m
}

// start sets the node up with a command, and runs its daemon.
func (m *machine) start(t *testing.T, verb string, args ...string) {
	args = append(args, "--gateway", "beacon="+m.dir, "--name", m.Name, "--listen", m.member, "--http", daemontest.FreeAddr(t))
	m.Must(verb, args...)

	daemon := m.Launch(nil)
	t.Cleanup(func() {
		daemon.Kill()
		if t.Failed() {
			t.Logf("%s:\n%s", m.Name, daemontest.Tail(m.LogFile, 40))
		}
	})
	eventually(t, m.Name+" is in step", func() error { return m.says(0, "wait") })
}

func (m *machine) path(name string) string { return filepath.Join(m.dir, name) }

func (m *machine) write(name, text string) {
	if err := errors.Join(os.WriteFile(m.path("new"), []byte(text), 0o644), os.Rename(m.path("new"), m.path(name))); err != nil {
		m.T.Fatal(err)
	}
}

func (m *machine) read(name string) string {
	text, err := os.ReadFile(m.path(name))
	if err != nil {
		m.T.Fatal(err)
	}
	return string(text)
}

func (m *machine) serves(want string) error {
	req, err := http.NewRequest(http.MethodGet, "http://"+m.address, nil)
	if err != nil {
		return err
	}
	req.Host = "shop.example"
	req.Close = true

	res, err := (&http.Client{Timeout: patience}).Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if got, err := io.ReadAll(res.Body); err != nil || string(got) != want {
		return errors.Join(err, fmt.Errorf("%s serves %q, want %q", m.Name, got, want))
	}
	return nil
}

// says returns an error unless a command ends with an exit code, and prints some phrases.
func (m *machine) says(code int, command string, phrases ...string) error {
	words := strings.Fields(command)
	stdout, stderr, got := m.Ask(words[0], words[1:]...)
	printed := strings.Join(strings.Fields(stdout+" "+stderr), " ")

	fits := got == code
	for _, phrase := range phrases {
		fits = fits && strings.Contains(printed, phrase)
	}
	if !fits {
		return fmt.Errorf("%s: %s ends with %d, want %d and %q:\n%s%s", m.Name, command, got, code, phrases, stdout, stderr)
	}
	return nil
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

//test:large models
func TestAMadeUpKind(t *testing.T) {
	gatesync := buildWithBeacon(t)
	t.Run("gets a check, a reload and a trial", func(t *testing.T) { testRelease(t, gatesync) })
	t.Run("is named by the help", func(t *testing.T) { testHelp(t, gatesync) })
}

func testRelease(t *testing.T, gatesync string) {
	const failed, held = 1, 4
	author, other := install(t, gatesync, "gw1"), install(t, gatesync, "gw2")
	author.start(t, "init")
	other.start(t, "join", author.member, "--token", strings.TrimSpace(author.Must("token")))
	awaitReturn := func(conf string) {
		t.Helper()
		eventually(t, "the change is taken back", func() error {
			if is := author.read("conf/beacon.conf"); is != conf {
				return fmt.Errorf("gw1 has %q", is)
			}
			return errors.Join(author.serves("second"), author.says(0, "wait"))
		})
	}

	// The reload: when wait ends, both gateways serve the change. The preset keeps a file on its node.
	good := shop(200, "second")
	author.write("conf/own.lamp", "")
	author.write("conf/beacon.conf", good)
	must(t, author.says(0, "wait"), author.serves("second"), other.serves("second"))
	if _, err := os.Stat(other.path("conf/own.lamp")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the ignored file on gw2: %v", err)
	}

	// The check: the edit is held, and its reason is the gateway's error alone.
	author.write("conf/beacon.conf", good+"stie typo.example 200 typo\n")
	must(t, author.says(held, "wait", "beacon: unknown word stie"), author.serves("second"))
	author.write("conf/beacon.conf", good)
	awaitReturn(good)

	// The trial: a site fails on the author's gateway, so the change is taken back.
	author.write("conf/beacon.conf", shop(502, "broken"))
	must(t, author.says(failed, "wait", "shop.example", "502"))
	awaitReturn(good)

	// A reload that the master refuses fails, although its command succeeds.
	author.write("conf/beacon.conf", shop(200, "third")+newLens)
	must(t, author.says(failed, "wait", "keeps its old workers"))
	awaitReturn(good)

	if loads := author.read("loads"); !strings.Contains(loads, "broken") || strings.Contains(loads, "typo") {
		t.Errorf("gw1 has loaded:\n%s", loads)
	}
	otherLoads := strings.NewReplacer(shop(200, "first"), "", good, "").Replace(other.read("loads"))
	if otherLoads != "" {
		t.Errorf("gw2 has also loaded:\n%s", otherLoads)
	}
	must(t, other.serves("second"), author.says(0, "rules", "guard.max_delete.count 3"))
}

func testHelp(t *testing.T, gatesync string) {
	m := install(t, gatesync, "gw1")
	must(t,
		m.says(0, "up --help", "HAProxy, Tomcat or Beacon", "haproxy, tomcat or beacon (repeatable)", "haproxy, tomcat or beacon=DIR"),
		m.says(0, "probe --help", "nginx, HAProxy or Beacon"),
		m.says(2, "init --gateway lighthouse", "tomcat or beacon=DIR"),
	)
}
