// Package stall has timeouts that count from the last progress, so that slow work is not taken for dead.
// Everything is safe for concurrent use.
package stall
