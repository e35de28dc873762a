package sim

import (
	"fmt"
	"slices"
	"time"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
)

const (
	settleTimeout   = 3 * time.Minute // virtual time from the last fault to the first check
	rulingTimeout   = time.Minute     // virtual time after the commands of the operators
	maxRulingRounds = 4               // how often the operators decide until nothing may be held any more
)

// Run simulates one cluster and returns an error that names the first broken promise, or nil.
func Run(opt Options) error {
	if opt.restoresMajority {
		return runRestoredMajority(opt)
	}

	w := newWorld(opt)
	w.createCluster()
	w.scheduleFaults()
	w.runFor(opt.Chaos)
	w.endFaults()
	w.endRules()
	w.correctSome()
	w.after(time.Minute, w.approveRefused)
	w.returnByCommand()
	w.finishTurns()
	w.settle(settleTimeout)
	if w.fault == nil {
		w.checkSettled()
	}
	w.lenient = true
	for range maxRulingRounds {
		if w.fault == nil && w.ruleOnAllHeld() {
			w.settle(rulingTimeout)
		}
	}
	if w.fault == nil {
		w.checkNothingHeld()
	}
	return w.fault
}

// settle lets the nodes run for d, and a little longer while one of them is working, because a
// scan may just have begun.
func (w *world) settle(d time.Duration) {
	w.runFor(d)
	for range 10 {
		if w.fault == nil && slices.ContainsFunc(w.nodes, func(n *node) bool { return n.alive && !n.root.lost && n.loop.Status().Unsettled > 0 }) {
			w.runFor(500 * time.Millisecond)
		}
	}
}

// createCluster creates the cluster. All first nodes get the first entries of the log.
func (w *world) createCluster() {
	for range w.opt.Nodes {
		n := w.newNode()
		n.saved.joined = true
		w.voters = append(w.voters, n.id)
	}
	w.servers = w.voters
	if w.opt.Mounted > 0 {
		w.mountAll(w.nodes[:w.opt.Mounted])
	}
	w.append(record{voters: w.voters})
	ca := authority("first")
	identity := &pb.InitCluster{ClusterId: "c-sim", CaCertPem: ca.GetCertPem(), CaKeyPem: ca.GetKeyPem()}
	w.append(record{cmd: command(&pb.Command{Do: &pb.Command_InitCluster{InitCluster: identity}})})
	for _, n := range w.nodes {
		w.append(record{cmd: n.announcement()})
	}
	if w.opt.needsNewestFormat() {
		w.startLockRuns()
		w.append(record{cmd: command(&pb.Command{Do: &pb.Command_SetFormat{SetFormat: &pb.SetFormat{Format: machine.MaxFormat}}})})
	}
	w.append(record{cmd: command(&pb.Command{Do: &pb.Command_PutTree{PutTree: &pb.PutTree{Name: treeName, Id: "t-sim", Generation: 1}}})})
	// No gateway changes this file. Otherwise a tree could become empty, and the guard would hold that.
	n := w.nodes[0]
	n.finished("keep", n.disk.put("keep", w.text(), n.wall()))
	for _, n := range w.nodes {
		n.start()
	}
}

func command(c *pb.Command) *pb.Command {
	c.Format = 1
	return c
}

// scheduleFaults schedules the changes of the gateways and all faults.
func (w *world) scheduleFaults() {
	for range w.opt.Writes {
		w.during(func() { w.someNode().gatewayActs() })
	}
	for range w.opt.Crashes {
		w.during(func() {
			n := w.someNode()
			n.crash(w.chance(0.3))
			w.after(w.some(8*time.Second), n.start)
		})
	}
	for range w.opt.Cuts {
		w.during(w.cutRandomLinks)
	}
	for range w.opt.Steps {
		w.during(func() { w.someNode().stepClock() })
	}
	for range w.opt.Joins {
		w.during(w.join)
	}
	for range w.opt.Removals {
		w.during(w.removeSome)
	}
	for range w.opt.Shuffles {
		w.during(w.demoteSome)
	}
	for range w.opt.Wipes {
		w.during(w.wipeSome)
	}
	for range w.opt.Unmounts {
		w.during(func() { w.someNode().unmount() })
	}
	for range w.opt.Trims {
		w.during(w.trim)
	}
	for range w.opt.Rulings {
		w.during(func() { w.someNode().ruleSome() })
	}
	for range w.opt.Sweeps {
		w.during(w.sweep)
	}
	for range w.opt.folders {
		w.during(func() { w.someNode().moveAppIn(appPrefix) })
		w.during(func() { w.someNode().moveAppIn(sitePrefix) })
		w.during(func() { w.someNode().renameSite() })
	}
	for range w.opt.newVersions {
		w.during(func() { w.someNode().replaceSite() })
	}
	for range w.opt.pins {
		w.during(func() { w.someNode().pinTree() })
	}
	for range w.opt.Pauses {
		w.during(func() { w.someNode().pauseForDeployment() })
	}
	for range w.opt.Stagings {
		w.during(func() { w.someNode().deployStaged() })
	}
	w.scheduleShortages()
	w.scheduleRuleChanges()
	for range w.opt.Chmods {
		w.during(w.raceModeAndContent)
	}
	for range w.opt.restores {
		w.during(func() { w.someNode().restoreOne() })
	}
	w.scheduleWriters()
	w.steer()
}

// scheduleWriters schedules what the loop has to tell from ordinary edits.
func (w *world) scheduleWriters() {
	for range w.opt.stops {
		w.during(func() { w.someNode().stopGateway(w.some(10 * time.Second)) })
	}
	for range w.opt.waits {
		w.during(func() { w.someNode().runWait() })
	}
	for range w.opt.busyWriters {
		w.during(func() { w.someNode().writeConstantly() })
	}
	for range w.opt.backups {
		w.scheduleBackup()
	}
	for range w.opt.refreshes {
		w.during(w.refreshEverywhere)
	}
	for range w.opt.lockedWrites {
		w.during(func() { w.someNode().writeUnderLock() })
	}
	for range w.opt.treeLinks {
		w.during(w.linkOtherTree)
	}
	for range w.opt.releases {
		w.during(func() { w.someNode().release() })
	}
	for range w.opt.versionChanges {
		w.during(func() { w.someNode().changeVersion() })
		w.during(func() { w.someNode().endSessions() })
	}
}

// endFaults ends all faults.
func (w *world) endFaults() {
	w.trace("faults end")
	w.faultsEnded = true
	clear(w.cut)
	for _, n := range w.nodes {
		n.mount()
		n.start()
		n.endSessions()
	}
}

// someNode returns a random node that was not removed.
func (w *world) someNode() *node {
	for {
		if n := w.nodes[w.rng.IntN(len(w.nodes))]; !n.gone {
			return n
		}
	}
}

func (w *world) node(id string) *node {
	for _, n := range w.nodes {
		if n.id == id {
			return n
		}
	}
	panic(fmt.Sprintf("no node %q", id))
}
