// Package errorfs wraps a vfs.FS and makes operations fail by name. So a test can say that the
// disk is full at the third WFile.Write, or that the process dies before any one of its
// operations.
//
// Before each operation, including those of files and leases, the FS asks an Injector. All
// types are safe for concurrent use. Only tests import this package.
package errorfs
