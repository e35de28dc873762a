package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/daemontest"
)

const (
	churnTimeout = 3 * time.Minute // for one replacement; a killed voter keeps its vote for 30 s
	// maxChurnMembers is the three living members, the five dead ones that a cluster keeps, and
	// those that have been silent for less than a minute.
	maxChurnMembers = 3 + 5 + 3
	// maxChurnRecordBytes bounds the files in which a node remembers members.
	maxChurnRecordBytes = 32 << 10
)

// successor says what the machine that replaces another one has in common with it.
type successor string

const (
	keptDisk   successor = "the same name, address and disk"
	emptyDisk  successor = "the same name and address, and an empty disk"
	newMachine successor = "a new name and address"
)

// churnFleet is three machines that all run `up` with one secret and default settings.
type churnFleet struct {
	*testing.T
	c      *cluster
	secret string
	id     string                  // of the cluster
	living atomic.Pointer[[]*node] // replaced as a whole, because the writer reads it
}

// Machines are replaced one at a time while files are published. No person types a command.
// GATESYNC_LONG makes it 100 replacements.
func TestPromise_Unattended_Churn(t *testing.T) {
	t.Parallel()
	f := &churnFleet{T: t, c: emptyCluster(t)}
	first := []*node{f.c.add(), f.c.add(), f.c.add()}
	f.secret = filepath.Join(f.c.dir, "secret")
	write(t, f.c.dir, "secret", "churn-7Qm2xK9vLp4Rt8Wz3Nb6Yc1Hd5Fg0Js\n")
	f.living.Store(&first)
	for _, n := range slices.Backward(first) {
		f.up(n)
	}
	for _, n := range first {
		f.awaitReadyz(n)
	}

	stopWriter := f.startWriter()
	rng := rand.New(rand.NewPCG(1, 2))
	successors := []successor{emptyDisk, newMachine, keptDisk}
	for round := range size(10, 100) {
		f.replace(rng.IntN(3), round%2 == 1, successors[round%3])
	}
	f.settle()
	acknowledged := stopWriter()
	if len(acknowledged) < 10 {
		t.Fatalf("only %d writes were acknowledged", len(acknowledged))
	}
	f.c.waitEqual(churnTimeout)
	for _, n := range *f.living.Load() {
		for _, name := range acknowledged {
			if text, err := os.ReadFile(filepath.Join(n.tree, name)); err != nil || string(text) != name {
				t.Errorf("%s has lost the acknowledged write %s: %q, %v", n.name, name, text, err)
			}
		}
		f.checkRecords(n)
	}
}

// up starts a machine. Its list has the present machines, as the DNS name of a group would.
func (f *churnFleet) up(n *node) {
	var list []string
	for _, m := range *f.living.Load() {
		list = append(list, m.addr)
	}
	args := []string{"up", strings.Join(list, ","), "--secret-file", f.secret, "--data-dir", n.data}
	n.daemon = daemontest.Start(f.T, n.command(append(args, f.c.joinFlags(n)...)...), n.logFile())
}

// replace ends one machine and starts its successor. It waits only for /readyz.
func (f *churnFleet) replace(index int, killed bool, next successor) {
	living := slices.Clone(*f.living.Load())
	n := living[index]
	f.Logf("%s ends (killed: %v); its successor has %s", n.name, killed, next)
	if killed {
		n.kill()
	} else {
		n.term()
	}
	switch next {
	case emptyDisk:
		removeDir(f.T, n.data)
		removeDir(f.T, n.tree)
		if err := os.Mkdir(n.tree, 0o755); err != nil {
			f.Fatal(err)
		}
	case newMachine:
		living[index] = f.c.add()
		f.living.Store(&living)
	}
	f.up(living[index])
	f.awaitReadyz(living[index])
}

// awaitReadyz waits for a machine as an orchestrator does.
func (f *churnFleet) awaitReadyz(n *node) {
	f.Helper()
	client := http.Client{Timeout: 10 * time.Second}
	eventually(f.T, churnTimeout, n.name+" answers 200", func() error {
		if state := n.daemon.State(); state != nil {
			f.Fatalf("%s has ended: %v", n.name, state)
		}
		res, err := client.Get("http://" + n.http + "/readyz")
		if err != nil {
			return err
		}
		defer res.Body.Close()
		why, err := io.ReadAll(res.Body)
		if err == nil && res.StatusCode != http.StatusOK {
			err = errors.New(string(why))
		}
		return err
	})
	if err := f.checkMember(n); err != nil {
		f.Logf("the next machine ends although %v", err)
	}
}

// settle waits until all three machines are ready and vote, and the cluster survives the next failure.
func (f *churnFleet) settle() {
	f.Helper()
	eventually(f.T, churnTimeout, "three ready voters", func() error {
		for _, n := range *f.living.Load() {
			if state := n.daemon.State(); state != nil {
				f.Fatalf("%s has ended: %v", n.name, state)
			}
			if err := f.checkMember(n); err != nil {
				return err
			}
		}
		return nil
	})
}

// checkMember returns why a node is not settled. A second cluster or a growing member list fails the test at once.
func (f *churnFleet) checkMember(n *node) error {
	var s struct {
		status
		Cluster string
	}
	a := n.ask("status", "--json")
	if err := json.Unmarshal([]byte(a.stdout), &s); err != nil {
		return fmt.Errorf("status of %s: %w: %s", n.name, err, a.stderr)
	}
	if f.id == "" {
		f.id = s.Cluster
	}
	if s.Cluster != f.id {
		f.Fatalf("%s is in cluster %s, the others are in %s", n.name, s.Cluster, f.id)
	}
	voters := 0
	for _, m := range s.Members {
		if m.Alive && m.Votes {
			voters++
		}
	}
	if !s.Ready || voters != 3 || s.Tolerance < 1 {
		return fmt.Errorf("%s: not ready because of %q, tolerance %d, members %+v", n.name, s.Unready, s.Tolerance, s.Members)
	}
	// Only a ready node has read the whole log. Before, it also lists members that later entries remove.
	if limit := min(len(f.c.nodes), maxChurnMembers); len(s.Members) > limit {
		f.Fatalf("%s lists more than %d members: %+v", n.name, limit, s.Members)
	}
	return nil
}

// startWriter publishes files through all machines in turn. Its result stops that, and returns the
// names of the files whose commit was acknowledged.
func (f *churnFleet) startWriter() (stop func() []string) {
	var (
		acknowledged []string
		writer       sync.WaitGroup
		done         = make(chan struct{})
		from         = tempDir(f.T)
	)
	writer.Go(func() {
		pace := time.NewTicker(300 * time.Millisecond)
		defer pace.Stop()
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			case <-pace.C:
			}
			name := fmt.Sprintf("api-%d.xml", i)
			if err := os.WriteFile(filepath.Join(from, name), []byte(name), 0o644); err != nil {
				f.Error(err)
				return
			}
			n := (*f.living.Load())[i%3]
			if n.ask("publish", "--from", from, "--wait", "none", "--timeout", "5s", name).code == 0 {
				acknowledged = append(acknowledged, name)
			}
		}
	})
	stop = sync.OnceValue(func() []string {
		close(done)
		writer.Wait()
		return acknowledged
	})
	f.Cleanup(func() { stop() })
	return stop
}

// checkRecords fails if the files directly in a data directory have grown with the replacements.
func (f *churnFleet) checkRecords(n *node) {
	files, err := filepath.Glob(filepath.Join(n.data, "*.json"))
	if err != nil || len(files) == 0 {
		f.Fatalf("no records in %s: %v", n.data, err)
	}
	var bytes int64
	for _, file := range files {
		if info, err := os.Stat(file); err == nil {
			bytes += info.Size()
		}
	}
	f.Logf("%s has %d bytes of records after %d machines", n.name, bytes, len(f.c.nodes))
	if bytes > maxChurnRecordBytes {
		f.Errorf("%s has %d bytes in %q", n.name, bytes, files)
	}
}
