package sim

import "testing"

// TestPromise_NoLoss_SimulatedRestoredMajority restores most voters, after changes of files, members, secrets, the CA, rules and targets.
// Each acknowledged change is in the tree or a saved copy, no revision returns in part, and nobody may enter who could not before.
//
//test:medium
func TestPromise_NoLoss_SimulatedRestoredMajority(t *testing.T) {
	simulate(t, restoredMajorityOptions, 200)
}

// TestANewerCAReturnsDuringAnEarlierReplacement has two intact nodes, of which the first has seen half of an earlier replacement.
func TestANewerCAReturnsDuringAnEarlierReplacement(t *testing.T) {
	if err := Run(restoredMajorityOptions(16750477)); err != nil {
		t.Error(err)
	}
}
