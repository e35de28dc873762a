// Package planner plans the changes of one gateway: what its trees propose and place, which check and
// which hook runs, and why the rest waits.
//
// A Planner has the facts of all trees that the gateway reads. A change passes three stages, each with its
// file: propose.go, place.go and load.go. wait.go lists the causes for which it can wait, and trial.go says
// what the gateway's health proves, for the files that loaded.go knows it to have read.
//
// Each tree has a Tracker with a stored record. The files on the disk are placed. They are loaded when `apply`
// has succeeded with them, and healthy when `health` has succeeded after that. A Tracker works to make
// the three equal, whatever happened in between. It compares states and reads no events, so a
// restart or a kill loses nothing. A failure lasts until the same hook succeeds.
//
// The package reads no clock, disk or network. Package internal/rollout/release collects the facts and carries out
// the plan. One goroutine at a time may use a Planner and its trees.
package planner
