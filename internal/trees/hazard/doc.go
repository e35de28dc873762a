// Package hazard finds what on a machine would keep a gateway from coming back after a switch to its standby copies.
//
// `up`, `status` and the decision to restart use the same list.
package hazard
