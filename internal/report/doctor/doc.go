// Package doctor checks the environment of a node: its
// data directory, its limits, the way to the other members, the directories of its
// trees, and the mounts under them.
//
// It promises a remedy for each problem and warning. Facts are plain values, which
// package probe collects on this machine and package node in the cluster. Each
// check is a pure function from Facts to findings. A fact that could not be
// collected says why, and that is then the finding.
//
// The rules about the quorum, members, clocks and certificates are those of
// package diagnosis, so `doctor` and `status` give the same answer.
//
// The command `gatesync doctor` calls Examine and StatusCheck.
// All functions may run at the same
// time, because none of them changes its arguments except Nest.
package doctor
