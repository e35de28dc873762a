// Package homemark marks the address of a cluster's target whose path begins in the home directory.
//
// A path from the directory of the ssh server's shell is stored as ssh://HOST/~/PATH, too. `targets add` adds the mark,
// and the pusher cuts it. To an older pusher, the marked address names the same directory as before.
package homemark
