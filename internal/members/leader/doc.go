// Package leader performs the leader's duties for the membership. Package rollout/control has those for rollouts.
//
//   - VoterControl makes Raft's membership follow the log, and decides who votes.
//   - StewardControl names the steward of each shared mount.
//   - TargetPushers names the member that pushes to each target.
//   - FormatUpgrade raises the format of the log when all members understand it.
//   - Forgetter forgets members that have been dead for long.
//   - CARotation replaces the cluster's CA, step by step.
//
// Every node runs all of them, and they work only while the node leads. Each looks at the
// present state and does the next step. So nothing is lost when the leader changes.
//
// The decisions are functions over values: NextStep, NextReseating, NextSteward, NextPusher,
// NextFormat, NextForgotten and NextCAStep. They read no clock, disk or network,
// and may be called from any goroutine.
// NextStep promises that the living voters stay a majority, and that the
// cluster never lowers by itself how many more voters may fail.
//
// Package node starts the Run of each, as one goroutine. Package api asks VoterControl
// before it changes the membership for an operator.
package leader
