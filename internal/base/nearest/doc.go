// Package nearest finds the word that was probably meant by a mistyped one.
package nearest
