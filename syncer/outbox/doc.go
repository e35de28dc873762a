// Package outbox keeps the local edits of a tree that wait for their gateway, and the units in which edits leave the node. It is pure.
//
// Package internal/rollout/home decides which hand edits are one unit. The loop declares the others: an approval,
// a save of the gateway, and a folder that has become a link. The loop proposes all edits of a unit in one batch, or none.
//
// One goroutine at a time may use an Outbox.
package outbox
