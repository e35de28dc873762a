// Package overview summarizes a node and its cluster: whether all is well,
// and if not, the one command that helps.
//
// A Gatherer asks a Source, which is the daemon itself or a connection to it, and adds the
// findings of package diagnosis.
// The status page (package page) and `gatesync top` draw the Overview. Names of
// files are made safe to print here (Name), and safe to paste into a shell (Quote), because
// a file may have any name.
//
// An Overview is plain data and never changes. Only one goroutine may use a Gatherer.
package overview
