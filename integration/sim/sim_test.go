package sim

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	seedFlag        = flag.Uint64("seed", 0, "run only this seed; -v prints each event")
	seedsFlag       = flag.Uint64("seeds", 0, "number of seeds to run; 0: the default of each test")
	fromFlag        = flag.Uint64("from", 1, "first seed")
	maxFailuresFlag = flag.Int("most", 1, "stop after this number of failed seeds")
)

// TestPromise_Converge_SimulatedMount simulates clusters in which several nodes share a mount.
// Their stewards sometimes stop, and continue later in the middle of a step.
//
//test:medium
func TestPromise_Converge_SimulatedMount(t *testing.T) { simulate(t, MountedOptions, 200) }

// TestPromise_Converge_SimulatedSwitch simulates nodes with a standby copy whose file server fails. Old files
// undo no commit, an unread write becomes a conflict or a revision, a short outage switches nothing, and nothing flaps.
//
//test:medium
func TestPromise_Converge_SimulatedSwitch(t *testing.T) { simulate(t, SwitchOptions, 100) }

// TestPromise_Converge_SimulatedSupervisor adds slow moves and changes of settings. None delays a failover or loses a write.
//
//test:medium
func TestPromise_Converge_SimulatedSupervisor(t *testing.T) { simulate(t, supervisorOptions, 50) }

// TestPromise_Available_SimulatedTurns restarts the gateways for each switch. One always serves, and in the end all do.
//
//test:medium
func TestPromise_Available_SimulatedTurns(t *testing.T) { simulate(t, turnOptions, 20) }

// TestPromise_NoSurpriseDelete_SimulatedVolumes simulates full and small volumes, and writers that meet deletions.
//
//test:medium
func TestPromise_NoSurpriseDelete_SimulatedVolumes(t *testing.T) { simulate(t, keepOptions, 100) }

// TestPromise_NoSurpriseDelete_SimulatedIgnoreRules simulates ignore rules that change. No daemon
// changes a path that it ignores, and no rule removes a file from a disk.
//
//test:medium
func TestPromise_NoSurpriseDelete_SimulatedIgnoreRules(t *testing.T) { simulate(t, ignoreOptions, 100) }

// TestPromise_Gateway_SimulatedChecks simulates clusters whose nodes have a check. No edit stays
// refused on a node whose tree passes it.
//
//test:medium
func TestPromise_Gateway_SimulatedChecks(t *testing.T) { simulate(t, CheckOptions, 100) }

// TestPromise_Gateway_SimulatedFolders moves applications into trees, and renames others.
// A new one is one batch, and one Apply on every other node.
//
//test:medium
func TestPromise_Gateway_SimulatedFolders(t *testing.T) { simulate(t, folderOptions, 50) }

// TestPromise_Gateway_SimulatedUnits replaces applications by hand, with faulty, cut-off and renamed versions.
// The real decisions judge them, and no revision has a part of a release.
//
//test:medium
func TestPromise_Gateway_SimulatedUnits(t *testing.T) { simulate(t, applicationOptions, 100) }

// In these seeds, the gateway has judged a new version before a look has missed the old one.
// That look fails, is repeated, precedes the first view of the log, or waits for the answer to a proposal.
func TestNewVersionWaitsForTheLookAtTheOldOne(t *testing.T) {
	for _, seed := range []uint64{7168065, 7168147, 7168563, 7168822, 7168940, 7169998} {
		if err := Run(applicationOptions(seed)); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// TestSimulatedReplacedFolders moves new versions onto the names of applications.
//
//test:medium
func TestSimulatedReplacedFolders(t *testing.T) { simulate(t, replacedFolderOptions, 30) }

// In this seed, a power cut empties a directory of a new folder, and the rest of the tree looks like a backup.
func TestNewFolderKeepsItsEmptyDirectoryBesideABackup(t *testing.T) {
	if err := Run(folderOptions(930911)); err != nil {
		t.Error(err)
	}
}

// TestSimulatedVersions leaves deleted versions of an application to the gateways. None returns, and none stays.
//
//test:medium
func TestSimulatedVersions(t *testing.T) { simulate(t, versionOptions, 100) }

// TestSimulatedRefreshes renews one file on all machines at once. That makes no conflict, and all end with the same content.
//
//test:medium
func TestSimulatedRefreshes(t *testing.T) { simulate(t, refreshOptions, 40) }

// TestPromise_NoSurpriseDelete_SimulatedRestores simulates partial restores during holds and refusals. None causes a commit.
//
//test:medium
func TestPromise_NoSurpriseDelete_SimulatedRestores(t *testing.T) { simulate(t, restoreOptions, 100) }

// TestPromise_NoSurpriseDelete_SimulatedBackups restores backups into trees, and cuts the power. No restore that a disk shows is offered.
//
//test:medium
func TestPromise_NoSurpriseDelete_SimulatedBackups(t *testing.T) { simulate(t, backupOptions, 100) }

// TestPromise_NoLoss_SimulatedEditsAfterCrashes changes what a daemon has sent or placed just before its crash. No step undoes that.
//
//test:medium
func TestPromise_NoLoss_SimulatedEditsAfterCrashes(t *testing.T) { simulate(t, afterCrashOptions, 100) }

// TestPromise_Converge_SimulatedPins simulates trees that are pinned for a while. Their edits wait, and none is lost.
//
//test:medium
func TestPromise_Converge_SimulatedPins(t *testing.T) { simulate(t, pinOptions, 100) }

// TestPromise_Converge_Simulated simulates many clusters on virtual time. It also checks the
// promises Order, NoLoss, NoTornFile, NoSurpriseDelete and NoEcho.
//
//test:medium
func TestPromise_Converge_Simulated(t *testing.T) { simulate(t, DefaultOptions, 200) }

// TestPromise_Order_SimulatedLocks simulates runs of `gatesync lock` with lost, late and repeated requests. No two commands overlap.
//
//test:medium
func TestPromise_Order_SimulatedLocks(t *testing.T) { simulate(t, lockOptions, 50) }

// simulate runs the seeds that the flags select, and logs how often the oracles used each exception.
func simulate(t *testing.T, options func(seed uint64) Options, seeds uint64) {
	t.Parallel()
	first := *fromFlag
	switch {
	case *seedFlag != 0:
		first, seeds = *seedFlag, 1
	case *seedsFlag != 0:
		seeds = *seedsFlag
	}
	uses, failed := map[string]int{}, 0
	for seed := first; seed < first+seeds && failed < *maxFailuresFlag; seed++ {
		opt, run := options(seed), runRecovering
		opt.Excused = func(reason string) { uses[reason]++ }
		if *seedFlag != 0 {
			run = Run // a panic prints its stack
			if testing.Verbose() {
				opt.Trace = func(s string) { fmt.Println(s) }
			}
		}
		if err := run(opt); err != nil {
			failed++
			t.Errorf("seed %d: %v\nreplay it with: go test ./integration/sim -run '%s$' -seed %d -v", seed, err, t.Name(), seed)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(uses)) {
		t.Logf("%6d × %s", uses[reason], reason)
	}
}

// runRecovering returns a panic as an error, so that its seed is named and the other seeds still run.
func runRecovering(opt Options) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v", r)
		}
	}()
	return Run(opt)
}

func TestExceptionsCiteTheManual(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "exceptions.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	citation, found := regexp.MustCompile(`^"([./a-z-]+\.md)#([a-z-]+): (.+)"$`), 0
	for node := range ast.Preorder(file) {
		spec, ok := node.(*ast.ValueSpec)
		if !ok || fmt.Sprint(spec.Type) != "exception" {
			continue
		}
		found++
		m := citation.FindStringSubmatch(spec.Values[0].(*ast.BasicLit).Value)
		if m == nil {
			t.Fatalf("%s cites no section", spec.Names[0])
		}
		page, err := os.ReadFile(filepath.Join("..", "..", "docs", "reference", m[1]))
		if err != nil {
			t.Fatal(err)
		}

		_, rest, _ := strings.Cut(strings.ToLower(string(page)), "# "+strings.ReplaceAll(m[2], "-", " ")+"\n")
		section, _, _ := strings.Cut(rest, "\n## ")
		if !strings.Contains(section, strings.ToLower(m[3])) {
			t.Errorf("%s quotes %q, which the section %s of docs/reference/%s does not say", spec.Names[0], m[3], m[2], m[1])
		}
	}
	if found == 0 {
		t.Error("exceptions.go declares no exceptions")
	}
}

func TestExcuseCoversOneNodeAndPathUntilTheNextWrite(t *testing.T) {
	uses := 0
	w := newWorld(Options{Excused: func(string) { uses++ }})
	n, other := w.newNode(), w.newNode()
	n.excuses.grant("a", damagedAsNew)
	if n.excused("b", damagedAsNew) || other.excused("a", damagedAsNew) || n.excused("a", unrecordedWrite) {
		t.Error("the excuse covers another path, node or reason")
	}
	if !n.excused("a", damagedAsNew) || uses != 1 {
		t.Errorf("the excuse was used %d times, want 1", uses)
	}
	n.replace("a", "new")
	n.dropEndedExcuses("a")
	if n.excused("a", damagedAsNew) {
		t.Error("the excuse outlives a write")
	}
}

func TestSeedsThatFoundFaults(t *testing.T) {
	for name, opt := range map[string]Options{
		"a kept file is offered from a new root":          keepOptions(1211),
		"a late node restores over a commit":              MountedOptions(2009),
		"a file waits for the directory that it replaces": keepOptions(2994),
		"a restored file counts as written again":         keepOptions(2327),
		"a refused edit is gone after a power cut":        restoreOptions(5964),
		"an unrecorded restore outlives a deletion":       restoreOptions(5632),
		"a move ends at a file that is written again":     keepOptions(6821),
		"a join ends too early":                           SwitchOptions(371),
		"a file from a backup counts as an edit":          SwitchOptions(752),
		"a write comes before its path is restored":       SwitchOptions(1166),
		"a lost conflict counts as a new file":            SwitchOptions(229),
		"another node's content counts as a move":         SwitchOptions(288),
		"a return ends the record of a failure":           SwitchOptions(1100),
		"a backup has content that no revision has":       SwitchOptions(1210),
		"a deletion is restored and approved":             MountedOptions(1559),
		"a late disk counts as a backup":                  SwitchOptions(1686),
		"a new steward misses a deleted file":             SwitchOptions(2083),
		"a refused deletion outlives a new file":          CheckOptions(8628),
		"an approved edit stays refused":                  CheckOptions(8490),
		"an approved directory stays refused":             CheckOptions(9108),
		"a refused deletion empties the tree":             CheckOptions(532),
		"a file of a move counts as a backup":             SwitchOptions(2522),
		"a file of a steward counts as a backup":          SwitchOptions(5263),
		"a write deletes what a backup lacks":             supervisorOptions(1356),
		"a write deletes two levels of that":              supervisorOptions(725),
		"a node goes back without a quorum":               supervisorOptions(7260),
		"a cache hides a node's own move":                 SwitchOptions(301),
		"a directory replaces the last file":              CheckOptions(3633),
		"a node goes back before it has read the log":     SwitchOptions(3979),
		"a joiner takes a backup for an edit":             SwitchOptions(6995),
		"a backup has the loser of a conflict":            SwitchOptions(7320),
		"a join finds a deleted file":                     SwitchOptions(5035),
		"a joiner holds an earlier revision":              SwitchOptions(5364),
		"a deleted directory waits for the steward":       SwitchOptions(6546),
		"two deleted versions count on each other":        applicationOptions(7168456),
	} {
		if err := Run(asFound(opt)); err != nil {
			t.Errorf("%s (seed %d): %v", name, opt.Seed, err)
		}
	}
}

// asFound removes the options that are younger than a seed, because each of them gives it another course.
func asFound(opt Options) Options {
	opt.history, opt.drafts = false, false
	opt.stops, opt.waits, opt.busyWriters = 0, 0, 0
	return opt
}
