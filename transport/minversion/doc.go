// Package minversion tells which other gatesync programs are too old to work with this one.
//
// The answers of such a program lack fields whose absence would read as success. So each first contact refuses it:
// the hello of a member, a join, the greeting of a push, and a command's connection to its daemon. The package has no state.
package minversion
