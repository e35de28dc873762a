package main

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
)

const (
	withNginx    = "gatesync --gateway nginx"
	nginxAlone   = "nginx alone"
	nginxProgram = "/usr/sbin/nginx"
	// restTime is how long an idle node is watched. It has six runs of health.
	restTime = 30 * time.Second
)

// sitesScenarios measure what a trial adds to nginx's own test and reload, what its probes cost at rest,
// and what a wrong port costs the clients.
func sitesScenarios(c corpora, binary, base string) []scenario {
	programs := []program{besideNginx(nginxAlone), besideNginx(withNginx, binary)}
	if base != "" {
		programs = append(programs, besideNginx(withNginx+baseSuffix, base))
	}
	return []scenario{
		{name: "sites/100", programs: programs, live: editOneSite(c.count(50))},
		{name: "sites", programs: programs, live: editOneSite(c.count(5000))},
		{name: "sites/wrong-port", programs: programs[1:], live: mistypePort},
	}
}

func besideNginx(name string, binary ...string) program {
	return program{name, []string{nginxProgram, "nginx-light"}, func(*sandbox, int) (*copies, error) { return &copies{command: binary}, nil }}
}

// webServer is an nginx with many sites, and perhaps a node.
type webServer struct {
	*trial
	home, address string
	node          *node
}

func editOneSite(count int) func(*trial) error {
	return func(l *trial) error {
		w := &webServer{trial: l, home: filepath.Join(l.sandbox.dir, "nginx"), address: l.addr()}
		if err := w.startNginx(count); err != nil {
			return err
		}
		if err := w.startNode(cmp.Or(l.command...)); err != nil {
			return err
		}

		rest := func() error { return await.For(l.ctx, restTime) }
		if w.node != nil {
			if err := w.countRequests(fmt.Sprintf("at rest with %d sites", count), rest); err != nil {
				return err
			}
		}
		return w.countRequests(fmt.Sprintf("an edit of one site among %d", count), func() error { return w.edit(count / 2) })
	}
}

func (w *webServer) nginx(args ...string) *exec.Cmd {
	return exec.Command(nginxProgram, append([]string{"-p", w.home, "-c", w.home + "/conf/nginx.conf"}, args...)...)
}

func (w *webServer) writeSite(i int, version string) error {
	text := fmt.Sprintf("server { listen %s; server_name site%d.example; location / { return 200 %s; } }\n", w.address, i, version)
	return os.WriteFile(fmt.Sprintf("%s/conf/sites/%d.conf", w.home, i), []byte(text), 0o644)
}

func (w *webServer) startNginx(count int) error {
	const conf = `pid pid; error_log stderr; events {}
http {
  log_format agent $http_user_agent; access_log requests agent;
  server_names_hash_max_size 32768; server_names_hash_bucket_size 128;
  client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
  include sites/*.conf;
}
`
	if err := os.MkdirAll(w.home+"/conf/sites", 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(w.home+"/conf/nginx.conf", []byte(conf), 0o644); err != nil {
		return err
	}
	for i := range count {
		if err := w.writeSite(i, "old"); err != nil {
			return err
		}
	}

	if _, err := w.start(w.nginx("-g", "daemon off;")); err != nil {
		return err
	}
	return w.until("nginx answers", func() error { return w.serves(0, "old") })
}

func (w *webServer) startNode(binary string) error {
	if binary == "" {
		return nil
	}

	w.node = newNode(w.sandbox, binary, 0, w.home)
	if err := w.node.ask("init", "--name", w.node.name, "--listen", w.node.addr, "--gateway", "nginx="+w.home); err != nil {
		return err
	}
	if err := w.node.start(); err != nil {
		return err
	}
	if err := w.node.quiet("wait", "--timeout", "10m"); err != nil {
		return err
	}
	return w.edit(0) // the first check after an import makes a copy of the tree
}

// edit changes a site, and returns when nginx serves it.
func (w *webServer) edit(i int) error {
	if err := w.writeSite(i, "new"); err != nil {
		return err
	}

	commands := []*exec.Cmd{w.nginx("-t", "-q"), w.nginx("-s", "reload")}
	if w.node != nil {
		commands = []*exec.Cmd{w.node.command("wait", "--timeout", "10m")}
	}
	for _, cmd := range commands {
		if _, err := w.runCmd(cmd); err != nil {
			return err
		}
	}
	return w.until("nginx serves the edit", func() error { return w.serves(i, "new") })
}

func (w *webServer) serves(i int, version string) error {
	req, err := http.NewRequestWithContext(w.ctx, http.MethodGet, "http://"+w.address, nil)
	if err != nil {
		return err
	}
	req.Host = fmt.Sprintf("site%d.example", i)
	req.Close = true

	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err == nil && string(body) != version {
		return fmt.Errorf("%s answers %.100q", req.Host, body)
	}
	return err
}

// countRequests is trial.time, and also counts gatesync's requests in nginx's log.
func (w *webServer) countRequests(row string, do func() error) error {
	log := filepath.Join(w.home, "requests")
	if err := os.Truncate(log, 0); err != nil {
		return err
	}
	s, err := w.measure(do)
	if err != nil {
		return err
	}

	agents, err := os.ReadFile(log)
	if err != nil {
		return err
	}
	s.Requests = int64(bytes.Count(agents, []byte("gatesync")))
	w.note(row, s)
	return nil
}
