// Package standby keeps a gateway running when the mount of its tree fails. It keeps a local copy
// of the tree current, probes the mount, and decides when the tree switches to the copy and back.
//
// State is the decision, and is pure. The directories are filled and switched by package relocate.
package standby
