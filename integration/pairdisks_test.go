package integration

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"time"
)

// diskPair is a pair whose machines lose their disks.
type diskPair struct {
	*cluster
	rounds    int
	snapshots map[*node][]diskSnapshot
}

func newDiskPair(c *cluster) *diskPair {
	c.boot(1)
	c.join().must("wait") // a joiner holds the files that its first scan finds
	p := &diskPair{cluster: c, snapshots: map[*node][]diskSnapshot{}}
	p.work()
	return p
}

// work takes snapshots, and writes on both machines. They must then be ready, and have all files of the earlier rounds.
func (p *diskPair) work() {
	for _, n := range p.nodes {
		p.snapshots[n] = append(p.snapshots[n], n.snapshotDisks())
	}
	p.rounds++
	for _, n := range p.nodes {
		write(p.t, n.tree, n.name+".xml", fmt.Sprint(p.rounds))
		write(p.t, n.tree, fmt.Sprintf("%s-%d.xml", n.name, p.rounds), "kept")
	}
	p.awaitFiles()
}

func (p *diskPair) awaitFiles() {
	for _, n := range p.nodes {
		eventually(p.t, time.Minute, n.name+" has all files", func() (err error) {
			for _, author := range p.nodes {
				err = errors.Join(err, checkFile(n.tree, author.name+".xml", fmt.Sprint(p.rounds)))
				for round := range p.rounds {
					err = errors.Join(err, checkFile(n.tree, fmt.Sprintf("%s-%d.xml", author.name, round+1), "kept"))
				}
			}
			return err
		})
		n.waitReadyz(200)
	}
}

// rebuild replaces a machine with an empty one.
func (p *diskPair) rebuild(n *node, stop func()) {
	survivor := p.except(n)[0]
	token := survivor.token()
	p.work() // so the survivor knows the token
	stop()
	if err := errors.Join(os.RemoveAll(n.data), emptyExcept(n.tree, "")); err != nil {
		p.t.Fatal(err)
	}
	n.must("join", append([]string{survivor.addr, "--token", token}, p.joinFlags(n)...)...)
	n.launch()
	p.awaitFiles()
}

func (p *diskPair) restore(s diskSnapshot) {
	s.restore()
	s.node.launch()
	p.awaitFiles()
}

// The machines of a pair are rebuilt and restored at random, four times or for the time in GATESYNC_SOAK. No person acts.
func TestPairDiskSoak(t *testing.T) {
	t.Parallel()
	p, random := newDiskPair(emptyCluster(t)), rand.New(rand.NewPCG(1, 0))
	p.nodes[0].waitNewestFormat()
	for i, end := 0, time.Now().Add(soakDuration(t)); i < 4 || time.Now().Before(end); i++ {
		n, clean := p.nodes[random.IntN(2)], random.IntN(3) == 0
		stop := n.kill
		if clean {
			stop = func() { n.term() }
		}
		if random.IntN(5) < 2 {
			t.Logf("%d: %s is rebuilt; clean stop: %t", i, n.name, clean)
			p.rebuild(n, stop)
		} else {
			round := random.IntN(p.rounds)
			t.Logf("%d: %s returns from round %d to %d; clean stop: %t", i, n.name, p.rounds, round, clean)
			stop()
			p.restore(p.snapshots[n][round])
		}
		p.work()
	}
}

// One machine of a pair runs the last release. The pair survives each loss of a disk that the release survives.
//
//test:large upgrades
func TestMixedPairLosesADisk(t *testing.T) {
	t.Parallel()
	released := releasedProgram(t)
	roles := []string{"voter", "non-voter"}
	for old, oldRole := range roles {
		for lost, lostRole := range roles {
			for _, how := range []string{"rebuilt", "restored"} {
				t.Run(fmt.Sprintf("old %s, %s %s", oldRole, how, lostRole), func(t *testing.T) {
					t.Parallel()
					c := emptyCluster(t)
					c.place = func(n *node) { n.bin = released }
					p := newDiskPair(c)
					upgraded, n := c.nodes[1-old], c.nodes[lost]
					upgraded.waitFormat(lastReleaseFormat, lastReleaseFormat)
					upgraded.kill()
					upgraded.bin = ""
					upgraded.start()
					p.awaitFiles()
					if p.work(); how == "rebuilt" {
						p.rebuild(n, n.kill)
					} else {
						p.restore(p.snapshots[n][1])
					}
					p.work()
				})
			}
		}
	}
}
