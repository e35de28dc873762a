// Package logformat has the newest format of the log. It is internal, because a released constant cannot change.
package logformat
