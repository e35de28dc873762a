// Package repair has the facts about held changes that keep a repair from spreading damage: which of them
// a restore has left, which belong to a tree's first import, and which files a check or an operator means.
// It also tells conflicts from the other saved copies.
//
// The loop, the daemon's API and the diagnosis call it. All functions are pure.
package repair
