// Package longlock has a mutex for holders that wait for a timer, the network or a program.
//
// The clock of testing/synctest stands still while a goroutine waits for a sync.Mutex, so such a holder would never go on.
package longlock
