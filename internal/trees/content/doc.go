// Package content brings all content of the cluster to this node, keeps it there and
// removes what nothing needs any more.
//
//   - Carrier says to which members content goes, and from which it comes. On an
//     observer it comes from the parent first.
//   - Store is the blob store. It remembers what was touched lately, because content
//     that is not committed yet must survive the next cleanup.
//   - Keeper fetches whatever the log names and this node lacks: of every tree, whether
//     it lies on this node or not, and of the history. So each voter holds everything.
//   - Scrubber reads the whole store slowly and finds damaged content.
//   - Repair replaces damaged content, from other members or from this node's trees.
//   - Cleanup trims the history as the settings say, and removes unused content.
//
// Package node starts the Run of each, as one goroutine. All other methods are safe for
// concurrent use.
package content
