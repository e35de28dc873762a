// Package pair has what both ends need when an empty machine replaces the voter of two members.
//
// The joiner sends a random key with its credential, and answers with that key on its own port. The
// survivor calls the voter's address with it. An answer proves that the joiner has that address now.
//
// Packages up, offline and node call it. All functions are safe for concurrent use.
package pair
