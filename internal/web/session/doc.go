// Package session keeps the credentials of the status page: links that work once, and the
// sessions that they begin. It keeps them in memory, so a restart of the daemon ends them all.
package session
