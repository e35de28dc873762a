// Package action previews and carries out what the buttons of the status page do.
//
// A Plan has a fingerprint of all that it would change. Confirm plans again, and acts only if
// the fingerprint is the same. It then names the planned paths or revisions to the daemon, so
// that nothing is included that came later.
package action
