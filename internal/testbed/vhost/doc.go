// Package vhost has machines, a network and programs that run on the virtual time of testing/synctest.
//
// A Task stands for one process. Its platform.Host is given to a daemon or a command, which then opens no socket and starts
// no program. Files are real, and so are inotify, leases and locks. Only tests use this package.
//
// In a program that tools/replay has built, a process with ReplayVariable takes the same course each time.
//
// The clock advances when all goroutines wait, so the disk and the processor take no time. A goroutine that waits for
// a sync.Mutex stops the clock; Run then names it. Everything here is safe for concurrent use.
package vhost
