package logformat

// CommitLocks is the format from which a commit names the locks that its author's node held.
const CommitLocks = 8
