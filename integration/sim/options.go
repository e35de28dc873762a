package sim

import (
	"math/rand/v2"
	"time"

	"github.com/gatesync/gatesync/internal/trees/standby"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// Options describe a run. Most of them count faults.
type Options struct {
	Seed   uint64
	Nodes  int           // voters at the beginning
	Paths  int           // number of paths that the gateways use
	Writes int           // number of changes by gateways
	Chaos  time.Duration // virtual time in which all changes and faults happen

	Crashes  int     // of daemons, some of them with a power cut
	Cuts     int     // of network links, in one direction or both
	Steps    int     // of clocks, by up to a day
	Joins    int     // of nodes that already have files
	Removals int     // of nodes, for good
	Shuffles int     // demotions of a voter, which gets its vote back later
	Wipes    int     // losses of a blob store
	Unmounts int     // of roots, some of which return empty
	Trims    int     // of the history
	Rulings  int     // commands of operators about held paths
	Refusals float64 // probability that a gateway refuses a file that its daemon has placed
	restores int     // of single held paths
	Sweeps   int     // deletions, moves or replacements of a large part of a tree
	Pauses   int     // of a loop, as during `gatesync deploy`
	Stagings int     // deployments that write files under temporary names and rename them
	Chmods   int     // of a file that another node edits at the same time

	folders     int // of applications, which are moved into a tree
	newVersions int // of those, which are moved onto the name of the old one
	pins        int // of a tree, for some seconds
	lockRuns    int // of `gatesync lock`
	ruleChanges int // of the ignore patterns
	shortages   int // of room in a tree; each comes with writers that meet deletions

	history        bool    // the loop knows the history and the cluster's rules, as in production
	drafts         bool    // edits wait until their writer has finished
	judges         bool    // edits wait until the gateway on their node has loaded or refused them
	stops          int     // of gateways
	waits          int     // runs of `gatesync wait`
	busyWriters    int     // programs that keep writing one file
	backups        int     // that are restored into a tree
	lockedWrites   int     // by commands that may have lost their lock
	treeLinks      int     // links into another tree
	versionChanges int     // between two versions of one application
	refreshes      int     // of one file, on all machines at once
	releases       int     // of applications by hand
	stockFiles     bool    // joiners have a file of another version of the gateway
	preset         string  // decides the order of files
	clusterWins    float64 // share of nodes that give up their differences at each start

	restoresMajority bool // the run is that of restoredmajority.go
	editsAfterCrash  bool // users change what a daemon has sent or placed just before its crash

	configured func(*loop.Config) // is called with the settings of each new loop, unless nil

	ReadOnly float64 // share of nodes whose trees accept no edits, at least for some time

	Checks bool // each node has a check, which refuses some trees

	Mounted int // how many of the first nodes share a mount

	overlaps bool           // operations on a tree take time, and operators request further ones
	turns    bool           // the nodes restart their gateways for a switch
	Standby  standby.Policy // of the nodes on the mount; zero: they keep no standby copy
	Outages  int            // of the file server, one after another
	absence  bool           // a node is off during each long outage of all nodes

	Mishaps   float64              // probability of a crash between two steps of a task
	Leaseless float64              // share of nodes whose file system has no leases
	Limit     manifest.DeleteLimit // limit of the mass-deletion guard
	Batch     int                  // changes in a batch at most; 0: as in production

	Trace   func(string)        // receives one line for each event, unless nil
	Excused func(reason string) // is called for each violation that a documented exception allows, unless nil
}

func (o Options) needsNewestFormat() bool {
	return o.lockRuns > 0 || o.treeLinks > 0 || o.turns || o.restoresMajority
}

// DefaultOptions returns a run of moderate size, which takes some milliseconds of real time.
// The seed also decides which faults it has, so that rare faults meet in some runs and are
// alone in others.
func DefaultOptions(seed uint64) Options {
	rng := rand.New(rand.NewPCG(seed, 7))
	upTo := func(n int) int { return rng.IntN(n + 1) }
	o := Options{
		Seed: seed, Nodes: 3, Paths: 6 + upTo(10), Writes: 20 + upTo(50), Chaos: 30 * time.Second,
		Crashes: upTo(5), Cuts: upTo(4), Steps: upTo(2), Leaseless: 0.15,
		Limit: manifest.DeleteLimit{Count: 1 << 30, Percent: 100},
	}
	if rng.IntN(8) == 0 {
		o.Nodes = 5
	}
	if rng.IntN(2) == 0 {
		o.Mishaps = 0.01
	}
	if rng.IntN(2) == 0 { // membership changes
		o.Joins, o.Removals, o.Shuffles, o.Wipes = upTo(2), upTo(1), upTo(2), upTo(1)
	}
	if rng.IntN(3) == 0 { // operators and lost roots
		o.Unmounts, o.Rulings, o.Trims = upTo(2), upTo(4), upTo(3)
		o.Limit = manifest.DeleteLimit{Count: 4, Percent: 30}
	}
	if rng.IntN(3) == 0 {
		o.ReadOnly = 0.4
	}
	if o.Rulings == 0 && rng.IntN(2) == 0 {
		o.Sweeps, o.Unmounts = 1+upTo(3), upTo(1)
		o.Limit = manifest.DeleteLimit{Count: 2, Percent: 30}
	}
	if rng.IntN(4) == 0 {
		o.Refusals = 0.1
	}
	if rng.IntN(5) == 0 { // series of changes take several batches
		o.Batch = 2
	}
	if rng.IntN(3) == 0 {
		o.Stagings = 1 + upTo(4)
	}
	if rng.IntN(4) == 0 {
		o.Pauses = 1 + upTo(3)
	}
	if rng.IntN(3) == 0 && o.Stagings == 0 {
		o.Chmods = 2 + upTo(6)
	}

	o.history = true
	o.stops = upTo(2)
	o.waits = upTo(2)
	if rng.IntN(3) == 0 {
		o.drafts = true
		o.busyWriters = upTo(1)
	}
	o.judges = !o.drafts && rng.IntN(3) == 0
	return o
}

// MountedOptions returns DefaultOptions with some of the nodes on a shared mount.
func MountedOptions(seed uint64) Options {
	o := DefaultOptions(seed)
	rng := rand.New(rand.NewPCG(seed, 11))
	o.Mounted = 2 + rng.IntN(o.Nodes-1)
	o.ReadOnly = 0 // the settings refuse it on a shared mount
	o.Trims, o.Steps = 0, 0
	return o
}
