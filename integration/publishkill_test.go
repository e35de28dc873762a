package integration

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/output"
)

// stored is how many bytes of content a node has.
func (n *node) stored() (size int64) {
	_ = filepath.WalkDir(filepath.Join(n.data, "blobs"), func(_ string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			if info, err := d.Info(); err == nil { // else it was just replaced
				size += info.Size()
			}
		}
		return nil
	})
	return size
}

// release writes a version of 200 files, and one that is larger than the rest.
func (c *cluster) release(dir string, version int) snapshot {
	c.t.Helper()
	noise := rand.NewChaCha8([32]byte{byte(version)})
	for i := range 201 {
		text := make([]byte, size(8<<10, 64<<10))
		if i == 200 {
			text = make([]byte, 4<<20)
		}
		_, _ = noise.Read(text) // never fails
		write(c.t, dir, fmt.Sprintf("d%d/f%d", i%9, i), fmt.Sprintf("version %d\n%x", version, text))
	}
	want, err := c.reader.read(dir)
	if err != nil {
		c.t.Fatal(err)
	}
	return want
}

// The command, the daemon that it speaks to, or the leader is killed at each step of a release.
// All nodes then have either the old files or the new ones, never a mixture. The same command run
// again puts the new ones on all.
func TestPromise_NoLoss_KilledWhilePublishing(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	from := filepath.Join(c.dir, "release")
	args := []string{"--from", from, "--timeout", patience.String(), "."}
	old, version := c.release(from, 0), 0
	c.nodes[0].must("publish", args...)
	c.waitTree(time.Minute, old)

	for i, step := range []string{"the daemon takes the files in", "another node takes them in", "it is committed", "the first file is placed"} {
		for j, victim := range []string{"command", "daemon", "leader"} {
			if size(i%3 != j, false) {
				continue
			}
			t.Run(step+", and the "+victim+" dies", func(t *testing.T) {
				c.in(t)
				leader := c.leader(time.Minute)
				author, other := c.except(leader)[0], c.except(leader)[1]
				had := map[*node]int64{author: author.stored(), leader: leader.stored(), other: other.stored()}
				version++
				now := c.release(from, version)

				var said output.Buffer
				cmd := author.command(append([]string{"publish", "--data-dir", author.data}, args...)...)
				cmd.Stdout, cmd.Stderr = &said, &said
				if err := cmd.Start(); err != nil {
					t.Fatal(err)
				}
				ended := make(chan error, 1)
				go func() { ended <- cmd.Wait() }()
				early := reach(t, ended, func() bool {
					switch step {
					case "the daemon takes the files in":
						return author.stored() > had[author]+1<<20
					case "another node takes them in":
						return leader.stored() > had[leader]+1<<20 || other.stored() > had[other]+1<<20
					case "it is committed":
						return strings.Contains(said.String(), "published")
					}
					for _, n := range c.nodes {
						if strings.HasPrefix(content(n.tree, "d0/f0"), fmt.Sprintf("version %d\n", version)) {
							return true
						}
					}
					return false
				})
				switch victim {
				case "command":
					_ = cmd.Process.Kill()
				case "daemon":
					author.kill()
				case "leader":
					leader.kill()
				}
				err := early
				if err == errRunning {
					err = <-ended
				}
				var exit *exec.ExitError
				if err != nil && !errors.As(err, &exit) {
					t.Fatal(err)
				}
				for _, n := range c.nodes {
					if n.daemon == nil {
						n.start()
					}
				}
				is := c.waitEqual(time.Minute)
				what := "the new files"
				if now.Differs(is) != nil {
					what = "the old files"
					if diff := old.Differs(is); diff != nil {
						t.Errorf("neither the old files nor the new ones: %v, and %v", diff, now.Differs(is))
					}
					if err == nil {
						t.Errorf("the command ended well, and the nodes have %s", what)
					}
				}
				t.Logf("the command: %v, all have %s; it said %q", err, what, said.String())
				author.must("publish", args...)
				c.waitTree(5*time.Second, now)
				old = now
			})
		}
	}
}

// errRunning: the command has not ended yet.
var errRunning = errors.New("it runs")

// reach returns errRunning once a running command has reached a step, or how the command ended
// before.
func reach(t *testing.T, ended <-chan error, step func() bool) error {
	for end := time.Now().Add(patience); !step(); {
		select {
		case err := <-ended:
			return err
		case <-time.After(time.Millisecond):
		}
		if time.Now().After(end) {
			t.Fatal("the release does not get so far")
		}
	}
	return errRunning
}
