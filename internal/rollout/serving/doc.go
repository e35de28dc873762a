// Package serving says how a gateway stands: it serves, it is on its way, it is out of service, or it fails.
//
// A gateway serves only on evidence that is newer than its last stop. A Watch follows the looks at its port and its process,
// and so knows of each stop. Facts.Condition adds the results of the hooks. Commands, rollouts, restarts and status
// read that result from the reports of the nodes, with Of.
//
// The package is pure. Package internal/rollout/release takes the looks.
package serving
