// Package skew reads another node's clock from a failed handshake, so that `status` and `doctor` agree about it.
//
// It has no state, and is safe for concurrent use.
package skew
