// Package command has the work of the commands. It has no code of its own.
//
//	checkup    the work of `gatesync doctor`, for the command and for other members
//	client     the work of history, publish, deploy, rollback, revert, lock and wait
//	setup      chooses a kind of gateway for --gateway, and makes settings of its plan
//	whichtree  which tree a command without --tree means
package command
