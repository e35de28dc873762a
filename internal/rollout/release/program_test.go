package release

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/poll"
)

func sh(t *testing.T, script string) program {
	t.Helper()
	dir := t.TempDir()
	return program{words: []string{"sh", "-c", script}, dir: dir, limit: time.Minute, start: hookStarter(Config{Path: dir})}
}

func TestProgram(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		ok     bool
		text   string
	}{
		"succeeds":                {"echo fine", true, "fine"},
		"fails with a reason":     {"echo line 3 >&2; exit 4", false, "sh: exit status 4: line 3"},
		"fails silently":          {"false", false, "sh: exit status 1"},
		"sees the directory":      {"test \"$PWD\" = {dir} || echo $PWD; echo {dir} | grep -q /", true, ""},
		"leaves a process behind": {"sleep 5 & echo started", true, "started"},
		"prints control bytes":    {`printf '\033[31mred\033[0m\nnext\377'; exit 1`, false, "sh: exit status 1: [31mred[0m; next\uFFFD"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o, err := sh(t, c.script).run(t.Context())
			text := o.Output
			if !o.OK {
				text = o.refusal()
			}
			if err != nil || o.OK != c.ok || text != c.text || o.At.IsZero() {
				t.Errorf("%+v %q, %v", o, text, err)
			}
		})
	}
}

// When a program reaches its time limit, the processes that it has started are ended, too.
func TestProgramThatHangs(t *testing.T) {
	p := sh(t, "sleep 600 & echo $! > child; wait")
	p.limit = time.Second
	o, err := p.run(t.Context())
	if err != nil || o.OK || o.Why != "sh did not end within 1s" {
		t.Fatalf("%+v, %v", o, err)
	}
	text, err := os.ReadFile(filepath.Join(p.dir, "child"))
	if err != nil {
		t.Fatal(err)
	}
	child, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the program's own process ends", func() bool {
		return errors.Is(syscall.Kill(child, 0), syscall.ESRCH) || zombie(child)
	})
}

// zombie reports whether a process has ended, and only waits to be collected.
func zombie(pid int) bool {
	stat, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "stat"))
	return err != nil || strings.Contains(string(stat), ") Z ")
}

func TestProgramThatIsMissing(t *testing.T) {
	p := program{words: []string{"/no/such/program"}, dir: t.TempDir(), limit: time.Second, start: hookStarter(Config{})}
	if o, err := p.run(t.Context()); !errors.Is(err, errNotRun) || o.OK || !strings.Contains(o.Why, "/no/such/program cannot be run") {
		t.Errorf("%+v, %v", o, err)
	}
}

// The end of a long output says why a program failed.
func TestLongOutput(t *testing.T) {
	o, err := sh(t, "seq 100000; exit 1").run(t.Context())
	if err != nil || len(o.Output) > maxOutput || !strings.HasSuffix(o.Output, "\n100000") {
		t.Errorf("%d bytes end with %q, %v", len(o.Output), o.Output[max(0, len(o.Output)-20):], err)
	}
}

func TestHealthByURL(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/hangs" {
			<-r.Context().Done()
		}
		if r.URL.Path != "/health" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer s.Close()
	if o := get(context.Background(), s.URL+"/health", time.Minute); !o.OK {
		t.Errorf("%+v", o)
	}
	if o := get(t.Context(), s.URL+"/other", time.Minute); o.OK || !strings.HasSuffix(o.Why, "/other answers 503 Service Unavailable") {
		t.Errorf("%+v", o)
	}
	if o := get(context.Background(), s.URL+"/hangs", 50*time.Millisecond); o.OK || !strings.Contains(o.Why, "deadline exceeded") {
		t.Errorf("%+v", o)
	}
}
