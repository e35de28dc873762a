// Package treediff compares the contents of two trees and describes the
// differences for people. The tests with real processes and those on real NFS
// read trees in different ways and compare them here. All functions may be called
// at the same time.
package treediff
