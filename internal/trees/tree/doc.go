// Package tree gives each tree of the settings one owner, its supervisor.
//
// The supervisor's goroutine alone opens and closes the tree. Its mover, deployer and standby copy live as
// long as the supervisor, and ask it for admission, the settings and the open tree. Package operation
// has the table that decides each admission. Each tree works on its own, so a mount that hangs delays no other.
//
//   - group.go has the supervisors of a node, and follows its settings.
//   - supervisor.go and admissions.go coordinate. They reach the disk and the log only through two interfaces.
//   - parts.go and opening.go implement those. register.go and mounts.go connect them with the log.
//   - service.go adds the supervisor's calls.
//
// All exported methods are safe for concurrent use.
package tree
