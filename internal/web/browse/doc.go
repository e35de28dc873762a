// Package browse answers the questions of a person who looks through a cluster: which files a
// tree has, how a file or a revision has changed, and what waits for a decision on which node.
//
// Every answer is bounded: lists come in pages, differences are cut, and other nodes are asked
// in parallel with a timeout. Nothing here changes anything. A Browser is safe for concurrent use.
package browse
