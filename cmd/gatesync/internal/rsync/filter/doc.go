// Package filter reads rsync's filter rules, and decides which paths they exclude.
//
// A Parser collects the rules of a command line. Each end of a transfer makes a Scope of them, and derives another one
// for each directory that it enters. The package reads files only through the functions that it is given.
package filter
