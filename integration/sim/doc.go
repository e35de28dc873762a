// Package sim simulates a cluster in one process on virtual time. Each node has the real
// loop.Loop, machine.Machine, standby.State and operation.Queue (supervisor.go). Everything else is a
// model, and a seed decides everything that happens. Package virtual has the real hooks and rollouts.
//
// The models are:
//
//   - the network (network.go), which loses, delays and repeats messages;
//   - the log (log.go) with leaders, late readers and snapshots;
//   - proposals (propose.go) with receipts, and retries through several leaders;
//   - membership (members.go) with joiners that have files, promotions, removals and
//     wiped stores;
//   - the disk of a machine (disk.go, volume.go, power.go) and its blob store (store.go);
//   - the executor (executor.go, look.go, persist.go, apply.go, quarantine.go);
//   - a shared mount (mount.go) and its file server, which hangs and loses files (fileserver.go);
//   - the probes of a standby copy (standby.go), and the file work of moves (move.go, formerdir.go);
//   - gateways (gateway.go, edit.go) and operators (operator.go, pin.go);
//   - a majority that is restored from snapshots, and its intact nodes (restoredmajority.go, restoreddecisions.go, restoredoracle.go);
//   - the log of a gateway that polls (verdicts.go), and applications with versions (applications.go), for the real package home;
//   - stopped gateways and restored backups (backup.go), the planner that waits for writers (drafts.go),
//     and what the other settings of the loop ask about (settings.go, refreshes.go).
//
// oracle.go checks each commit, deletionoracle.go the deletion limit, nodeoracle.go each offer and
// each step, and ledger.go and check.go the end of a run. switchoracle.go checks each switch to a standby
// copy and back. An oracle accepts a violation only for one of the documented limits in exceptions.go.
//
// Run returns the first failure, or nil. The test prints the command that replays it.
package sim
