// Package share lets nodes exchange content over a directory on a common mount.
//
// The author of a batch writes its blobs to the share once, as one file (a parcel), and
// the other nodes read them from there. The share stores nothing permanently. A node
// trusts what it reads only after it has checked the digest, and gives receipts only
// for its own blob store. When the share is gone, no content is lost and package
// fallback sends it directly.
//
// Package node creates a Share, runs it and closes it. Package fallback uses it in
// Push.Spread, through an interface that it declares itself. All methods are safe for
// concurrent use, but Run may be called only once, and Close only after Run has
// returned.
//
// A mount may hang. Every call into it therefore goes through a vfs.Gate, which limits
// the wait, and no lock is held during the call.
//
// Files: share.go keeps the directory open and finds the members that see the same
// directory; open.go checks that a directory is a share; parcel.go writes and reads
// parcels; collect.go removes files that no node needs any more.
package share
