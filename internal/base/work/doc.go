// Package work says how far long work is, how fast it goes, and how long it will take.
//
// The code that begins long work, such as a verify or a backup, calls Begin on the Board of
// the daemon. The job travels in the context, so that the parts that do the work can count with
// Plan and Did, and do not know who waits. Without a job these calls do nothing.
//
// Every part of gatesync may use it. All of it is safe for concurrent use, except a Meter.
package work
