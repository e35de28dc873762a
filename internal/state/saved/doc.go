// Package saved keeps the files that `gatesync rsync` has replaced or deleted although no copy had brought them.
//
// Each one is two plain files in the directory "saved" of a target's data directory: ID has the content, and ID.json
// describes it. `gatesync conflicts` lists them beside the conflicts of pushes. All functions are safe for concurrent use.
package saved
