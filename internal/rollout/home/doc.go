// Package home decides what happens with a hand edit beside a gateway that polls. It is pure.
//
// That gateway loads the edit whatever gatesync does, so it is the edit's canary. The edit stays uncommitted until
// the gateway has loaded it, and then reaches all nodes at once. A refused edit is held. It has no revision, so no
// other gateway can get it, and no other change waits behind it.
//
// If the gateway cannot judge an edit, another one tries it in a rollout, as it would try a release.
//
// Describe collects the facts about the edits (facts.go), and unit.Group divides them into units. Each edit gets a step
// from its gateway's answer (own.go). A unit is as far as its slowest edit and its slowest need (decide.go).
// halves.go joins a deletion on one node with the next version on another.
package home
