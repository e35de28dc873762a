// Package text formats names, numbers and durations for people.
//
// It promises that a name can be shown anywhere (Name) and pasted into a shell (Quote),
// whatever bytes it has. All functions are pure.
package text
