// Package standby keeps a gateway running when the mount of its tree fails. It keeps a local copy
// of the tree current, probes the mount, and decides when the tree switches to the copy and back.
//
// A Restarter takes over from the Guards if the settings name the gateway's unit. It stops the gateway when package
// turn says so, switches all its trees, and starts it.
//
// State is the decision, and is pure. The directories are filled and switched by package relocate.
package standby
