// Package offline implements the commands for a node whose daemon does not run.
//
//   - Init makes the first node of a new cluster, and Join a further node.
//   - RestoreCluster makes a cluster again out of a backup.
//   - OpenRecovery reads what a survivor knows after the majority was lost for good.
//     Recovery.Do then makes it the only voter of the cluster's next incarnation.
//   - Backup writes a backup, and Materialize a copy of a tree, from the data directory.
//   - Survey collects what `gatesync doctor` needs to know. It also works beside a
//     running daemon, which it then asks.
//
// Each function holds the lock of the data directory while it works, so no daemon can
// start meanwhile. A function that creates a node writes node.json last. After an interruption the
// same command can therefore be repeated.
//
// The commands in cmd call this package, one call at a time.
package offline
