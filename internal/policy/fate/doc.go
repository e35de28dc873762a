// Package fate decides which changes a failed trial takes back, and tells what became of a change. It is pure.
//
// A take-back always undoes all revisions on trial. The same entry of the log commits the changes that are not suspected
// again, so nothing is left for a leader to remember. If the gateway still fails, the next take-back acquits the first suspect.
package fate
