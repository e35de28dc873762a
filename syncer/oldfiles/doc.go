// Package oldfiles decides whether what a node finds in a tree is an edit, or has come from a backup or from the archive of the product.
//
// Decide is the one decision. The keeper of the root asks it with the identity of the product, and the loop and the dry run
// with the files. Conclude gives the last word when no more files follow. The package is pure.
package oldfiles
