// Package agent brings this program to a host that has no gatesync, over the ssh connection of a push.
//
// The push starts a shell in place of the receiver and sends it start.sh. The script finds or asks for
// a copy of the program, verifies its digest, and replaces itself with it. The same connection then
// carries the push.
package agent
