package integration

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// Two containers are started from the image with the same variables, each on a host of its
// own. The first one makes a cluster and the second one joins it. A file passes in both
// directions, and both containers end when they are asked to.
func TestImage(t *testing.T) {
	needRoot(t, "make:make", "util-linux:unshare")
	h := newHosts(t)
	t.Cleanup(h.close)
	dir := tempDir(t)
	start := imageStarter(t, dir)
	var nodes []*node
	for i := range 2 {
		n := &node{t: t, name: fmt.Sprintf("gw%d", i+1)}
		h.add(n)
		n.tree = filepath.Join(dir, n.name)
		if err := os.MkdirAll(n.tree, 0o755); err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, n)
	}
	if err := os.Mkdir(filepath.Join(dir, "join"), 0o755); err != nil {
		t.Fatal(err)
	}
	var stop []func() error
	for _, n := range nodes {
		stop = append(stop, start(n, map[string]string{n.tree: "/conf", filepath.Join(dir, "join"): "/join"},
			"GATESYNC_NAME="+n.name, "GATESYNC_JOIN="+hostAddr(1)+","+hostAddr(2), "GATESYNC_TOKEN_FILE=/join/token", "GATESYNC_TREE=conf=/conf"))
	}
	for i, from := range nodes {
		path, text := from.name+".conf", "written beside "+from.name+"\n"
		write(t, from.tree, path, text)
		to := nodes[1-i]
		eventually(t, time.Minute, to.name+" has "+path, func() error { return checkFile(to.tree, path, text) })
	}
	for i, end := range stop {
		if err := end(); err != nil {
			t.Errorf("%s: %v", nodes[i].name, err)
		}
	}
}

// starter starts the image on the host of a node, with directories of this machine at other
// paths, and with variables. stop ends the container as an engine does.
type starter func(n *node, volumes map[string]string, vars ...string) (stop func() error)

// imageStarter builds the image with podman. Without a working podman, it puts the files of
// the image into directories and starts them there, and says so.
func imageStarter(t *testing.T, dir string) starter {
	t.Helper()
	// The image and its containers are in dir, and this machine's own stay as they are.
	podman := []string{"podman", "--root", filepath.Join(dir, "images"), "--runroot", filepath.Join(dir, "run"), "--storage-driver", "vfs", "--cgroup-manager", "cgroupfs"}
	if _, err := exec.LookPath("runc"); err == nil {
		podman = append(podman, "--runtime", "runc") // crun does not start where both versions of cgroups are mounted
	}
	// The limits are below those of this test, which may not be allowed to raise them.
	limits := []string{"--ulimit", "nofile=4096:4096", "--ulimit", "nproc=4096:4096"}
	run := func(args ...string) (string, error) { return sh(append(podman, args...)...) }
	_, err := sh("make", "-C", "..", "image", "ENGINE="+strings.Join(podman, " "))
	if err == nil {
		_, err = run(append([]string{"run", "--rm", "--network", "none"}, append(limits, "gatesync", "version")...)...)
	}
	if err != nil {
		t.Logf("NO CONTAINER ENGINE WORKS HERE, so the files of the image are started without one: %v", err)
		return unpacked(t, dir)
	}
	t.Cleanup(func() { _, _ = run("rm", "--all", "--force") })
	return func(n *node, volumes map[string]string, vars ...string) func() error {
		args := append([]string{"run", "--detach", "--name", n.name, "--network", "ns:" + strings.TrimPrefix(n.enter[1], "--net=")}, limits...)
		for from, to := range volumes {
			args = append(args, "--volume", from+":"+to)
		}
		for _, v := range vars {
			args = append(args, "--env", v)
		}
		if _, err := run(append(args, "gatesync")...); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if out, err := run("logs", n.name); t.Failed() {
				t.Logf("---- the log of %s\n%s%v", n.name, out, err)
			}
		})
		return func() error {
			if _, err := run("stop", "--time", fmt.Sprint(int(patience.Seconds())), n.name); err != nil {
				return err
			}
			if code, err := run("wait", n.name); err != nil || strings.TrimSpace(code) != "0" {
				return fmt.Errorf("it ended with %s, %w", code, err)
			}
			return nil
		}
	}
}

// unpacked starts what the Dockerfile names in a root of its own.
func unpacked(t *testing.T, dir string) starter {
	t.Helper()
	file, err := os.ReadFile("../dist/container/Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	var command []string
	for _, part := range regexp.MustCompile(`(?m)^(?:ENTRYPOINT|CMD) (.*)$`).FindAllSubmatch(file, -1) {
		var words []string
		if err := json.Unmarshal(part[1], &words); err != nil {
			t.Fatal(err)
		}
		command = append(command, words...)
	}
	return func(n *node, volumes map[string]string, vars ...string) func() error {
		root := filepath.Join(dir, n.name+".root")
		script := "set -e; mkdir -p " + root + "; cp " + gatesync + " " + root + "/gatesync\n"
		for from, to := range volumes {
			script += fmt.Sprintf("mkdir -p %[2]s; mount --bind %[1]s %[2]s\n", from, root+to)
		}
		script += "mkdir " + root + "/proc; mount --bind /proc " + root + "/proc\n"
		script += "exec chroot " + root + " " + strings.Join(command, " ")
		cmd := exec.Command(n.enter[0], append(n.enter[1:], "unshare", "--mount", "bash", "-c", script)...)
		cmd.Env = vars
		var out strings.Builder
		cmd.Stdout, cmd.Stderr = &out, &out
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		stop := sync.OnceValue(func() error {
			_ = cmd.Process.Signal(syscall.SIGTERM)
			return cmd.Wait()
		})
		t.Cleanup(func() {
			if err := stop(); t.Failed() {
				t.Logf("---- the log of %s\n%s%v", n.name, &out, err)
			}
		})
		return stop
	}
}
