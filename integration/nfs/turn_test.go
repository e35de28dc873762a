package nfs

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/testbed/apim"
	"github.com/gatesync/gatesync/raftstore/lease"
)

const (
	restarted = "stop start"
	killed    = "stop kill start"
)

// Three gateways lose their server and get it back. Only one is out of the balancer at a time.
func TestPromise_Available_GatewaysRestartInTurn(t *testing.T) {
	s := newBed(t).farm(3, v4hard).hurry()
	s.release(s.nodes[0], 1)
	s.traffic(1)

	s.b.server.vanish()
	s.awaitOn(true, s.nodes...)
	kills := 0
	for _, n := range s.nodes {
		jobs := s.units[n].history()
		if kills += strings.Count(jobs, "kill"); jobs != restarted && jobs != killed {
			t.Errorf("%s's gateway has had the jobs %q", n.name, jobs)
		}
	}
	if kills == 0 {
		t.Error("no shutdown has hung in the mount")
	}
	s.awaitServed()
	s.release(s.nodes[1], 2)

	s.b.server.reappear()
	s.goBack(s.nodes...)
	s.release(s.nodes[2], 3)
}

// goBack runs `move --back` on all nodes at once. Each returns both trees with one restart.
func (s *farm) goBack(nodes ...*node) {
	t := s.b.t
	t.Helper()
	for _, n := range nodes {
		s.await(n.name+"'s mount answers", func() error {
			st, err := n.status()
			if err == nil && (!st.Trees[0].Standby.MountBack || !st.Trees[1].Standby.MountBack) {
				err = errHangs
			}
			return err
		})
		s.units[n].history()
	}

	var all sync.WaitGroup
	for _, n := range nodes {
		all.Go(func() {
			if a := n.ask("move", "--back"); a.code != 0 || !strings.Contains(a.stdout, "apim was restarted in its turn") {
				t.Errorf("%s: exit code %d: %s%s", n.name, a.code, a.stdout, a.stderr)
			}
		})
	}
	all.Wait()

	for _, n := range nodes {
		if said := n.must("move", "--back", "--tree", "tenants"); !strings.Contains(said, "nothing was changed") {
			t.Errorf("%s: %s", n.name, said)
		}
		s.requireJobs(n, restarted)
	}
	s.awaitOn(false, nodes...)
}

// The daemon that has stopped its gateway is killed, and stays away for longer than its lock lasts.
func TestPromise_Available_DaemonIsKilledInItsTurn(t *testing.T) {
	s := newBed(t).farm(3, v4hard).hurry()
	s.release(s.nodes[0], 1)
	s.traffic(1)

	s.b.server.vanish()
	first := s.awaitPhase("stopping")
	first.kill()
	time.Sleep(lease.Expiry + 10*time.Second)
	for _, n := range s.others(first) {
		s.awaitAdvice(n, "the gateway of "+first.name+" has not come back")
		s.requireJobs(n, "")
	}
	first.start()
	s.awaitOn(true, s.nodes...)
	s.awaitServed()
	s.release(first, 2)

	s.b.server.reappear()
	s.goBack(s.nodes...)
	s.release(s.nodes[2], 3)
}

// Two gateways switch, of which the first does not come back until it is repaired. They return by themselves.
func TestPromise_Available_TwoGatewaysRestartInTurn(t *testing.T) {
	s := newBed(t).farm(2, v4hard).hurry()
	s.release(s.nodes[0], 1)
	for _, n := range s.nodes {
		n.must("config", "set", "trees.server.standby_return", "10s")
		n.must("config", "set", "trees.tenants.standby_return", "10s")
	}
	s.traffic(1)

	s.b.server.vanish()
	first := s.awaitPhase("starting")
	second := s.others(first)[0]
	time.Sleep(2 * time.Second)
	s.units[first].order("kill")
	s.awaitAdvice(first, "journalctl -u apim")
	s.awaitAdvice(second, "the gateway of "+first.name+" has not come back")
	s.requireJobs(second, "")
	s.units[first].order("start")
	s.awaitOn(true, s.nodes...)
	s.awaitServed()
	s.release(second, 2)

	s.b.server.reappear()
	s.awaitOn(false, s.nodes...)
	s.release(first, 3)
}

// The mount fails on one node, and the others are left alone. It fails again while that gateway is stopped.
func TestPromise_Available_OneGatewayLosesItsMount(t *testing.T) {
	s := newBed(t).farm(3, v4hard).hurry()
	s.release(s.nodes[0], 1)
	s.traffic(1)
	alone := s.nodes[1]

	alone.host.loseServer()
	s.awaitOn(true, alone)
	s.requireJobs(alone, restarted, killed)
	s.awaitServed()
	s.release(alone, 2)
	alone.host.findServer()
	s.goBack(alone)
	s.release(s.nodes[2], 3)

	alone.must("drain", "--stay")
	time.Sleep(10 * time.Second)
	s.units[alone].order("stop")
	time.Sleep(5 * time.Second)
	s.b.check(s.mounts[alone].detach())
	s.awaitAdvice(alone, "tenants: the gateway reads the standby copy")
	time.Sleep(5 * time.Second)
	s.requireJobs(alone, "stop")
	for _, n := range s.others(alone) {
		s.requireJobs(n, "")
	}
}

// All mounts are removed at once. The gateways then fail their health check and still serve, so they take turns too.
func TestPromise_Available_AilingGatewaysRestartInTurn(t *testing.T) {
	s := newBed(t).farm(2, v4hard)
	s.traffic(1)
	for _, m := range s.mounts {
		s.b.check(m.detach())
	}
	s.awaitOn(true, s.nodes...)
	s.release(s.nodes[0], 1)
}

// `wait` ends only when all gateways run a change, although NFS caches attributes and passes no file events.
func TestWaitIsTrueOnNFS(t *testing.T) {
	b := newBed(t)
	for _, f := range []flavour{{"stock", "4.2", "hard"}, {"ours", "4.2", "hard,actimeo=3"}} {
		t.Run(f.name, func(t *testing.T) {
			b.in(t)
			s := b.farm(3, f)
			s.alternatingSaves()
			s.offeredSave()
			s.skippedFile()
			s.refusal()
		})
	}
}

const savedAPI = "server/" + apis + "saved.xml"

// confirm requires that `wait` succeeds, and that all gateways serve all files at that moment.
func (s *farm) confirm(n *node) {
	t := s.b.t
	t.Helper()
	a := n.ask("wait")
	t.Logf("wait on %s has taken %v: %s%s", n.name, a.took.Round(time.Second), a.stdout, a.stderr)
	if a.code != 0 || strings.Contains(a.stdout+a.stderr, "not confirmed") {
		t.Fatalf("exit code %d", a.code)
	}
	s.b.check(s.allServe())
}

func (s *farm) alternatingSaves() {
	for i := range 4 {
		n := s.nodes[i%len(s.nodes)]
		s.save(n, savedAPI, api(savedAPI, edition(i)))
		s.confirm(n)
	}
}

// offeredSave requires that all machines soon see the new time that a node gives a saved file.
// A gateway that saw it only after `wait` would load the file again, and lose the next save.
func (s *farm) offeredSave() {
	s.b.t.Helper()
	timeOf := func(file string) int64 {
		info, err := os.Stat(file)
		s.b.check(err)
		return info.ModTime().UnixNano()
	}
	onServer := s.b.server.path(s.export) + "/" + savedAPI

	s.save(s.nodes[0], savedAPI, api(savedAPI, edition(5)))
	eventually(s.b.t, time.Minute, "the save is written", func() error { return checkFile("/", onServer, s.serves[savedAPI]) })
	written := timeOf(onServer)
	eventually(s.b.t, time.Minute, "its file is offered", func() error {
		if !artifact.IsOffer(written, timeOf(onServer)) {
			return errors.New("it has the time of the save")
		}
		return nil
	})

	time.Sleep(4 * time.Second)
	for _, n := range s.nodes {
		onMount := (&carbonDisk{home: s.units[n].home}).file(savedAPI)
		s.b.check(withinAsGateway(time.Minute, func() error {
			info, err := os.Stat(onMount)
			if err == nil && !artifact.IsOffer(written, info.ModTime().UnixNano()) {
				return fmt.Errorf("%s still sees the time %v", n.name, info.ModTime())
			}
			return err
		}))
	}
	s.confirm(s.nodes[0])
}

// skippedFile changes a file before the poll of the gateway that has written it, which takes the change for its own.
// In the second round, that gateway's daemon is frozen during both writes.
func (s *farm) skippedFile() {
	first, second := s.nodes[0], s.nodes[1]
	onDisk := (&carbonDisk{home: s.units[second].home}).file(savedAPI)
	for round, isFrozen := range []bool{false, true} {
		if isFrozen {
			first.signal(syscall.SIGSTOP)
		}
		s.save(first, savedAPI, api(savedAPI, edition(10+round)))
		eventually(s.b.t, time.Minute, "the first save is written", func() error {
			return withinAsGateway(time.Minute, func() error { return checkFile("/", onDisk, s.serves[savedAPI]) })
		})

		s.serves[savedAPI] = api(savedAPI, edition(20+round))
		s.b.check(withinAsGateway(time.Minute, func() error { return os.WriteFile(onDisk, []byte(s.serves[savedAPI]), 0o644) }))
		if isFrozen {
			first.signal(syscall.SIGCONT)
		}
		s.confirm(second)
	}
}

// refusal adds an API that names a missing class, and corrects it on another machine.
func (s *farm) refusal() {
	const file = "server/" + apis + "refused.xml"
	put := func(n *node, content string) {
		onDisk := (&carbonDisk{home: s.units[n].home}).file(file)
		s.b.check(withinAsGateway(time.Minute, func() error { return os.WriteFile(onDisk, []byte(content), 0o644) }))
	}

	put(s.nodes[0], api(file, apim.Missing))
	a := s.nodes[0].ask("wait")
	if said := a.stdout + a.stderr; a.code != 1 || !strings.Contains(said, "refused.xml") || !strings.Contains(said, "com.example.Missing") {
		s.b.t.Errorf("exit code %d after %v: %s", a.code, a.took, said)
	}

	s.serves[file] = api(file, edition(1))
	put(s.nodes[1], s.serves[file])
	s.confirm(s.nodes[1])
}
