// Package top draws the overview of a cluster in a terminal, for `gatesync top`.
//
// Drawing is pure, and no file name or message can control the terminal. Watch restores the
// terminal before it returns. Only one Watch may use a terminal at a time.
package top
