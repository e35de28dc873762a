// Package base has the small parts that all other packages may use. It has no code of its own.
//
//	atomicfile  replaces a file so that a crash leaves the old or the new one, and locks it for its editors
//	await       the ways in which goroutines wait
//	backoff     the delays between retries
//	fatal       ends the process with a message, from any goroutine
//	lists       finds, filters, converts and sums the items of a slice
//	longlock    a mutex whose holder may wait for a timer
//	nearest     the word that was probably meant by a mistyped one
//	ordered     a B-tree behind an interface, so that few packages compile it
//	periodic    background work at an interval
//	pieces      a reader and a writer for content that travels in pieces
//	pulse       notices background loops that are stuck
//	quote       puts the output of a program into a message so that visitors never see it
//	realpath    resolves the links in a path that may not exist yet
//	redact      removes passwords from messages
//	remedy      the written form of a command that a message advises
//	smallfile   reads settings, token and pid files up to a size limit
//	tasks       the goroutines and calls for which a Close waits
//	text        names, numbers and durations for people
//	versioned   reads the version in the name of a file
//	work        the progress, speed and remaining time of long work
package base
