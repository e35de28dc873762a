// Package members is the room for the question: how do nodes talk to each other? It has no code of its own.
//
//	connset    accepts connections, and closes those of a host that floods a port
//	homemark   marks the address of a target that begins in the home directory
//	inline     packs the content of a small changeset for its log entry
//	lease      how long a run of `gatesync lock` may rely on a lock, and when it expires
//	linkstate  measures the links to the members, and derives deadlines from them
//	logformat  the newest format of the log
//	minversion which other gatesync programs are too old for this one
//	obsolete   ends the transfer of content that no path needs any more
//	pair       who the other of two members is, and the key by which a joiner proves its address
//	remote     brings a command to another member, and records who did what
//	stall      timeouts that count from the last progress
package members
